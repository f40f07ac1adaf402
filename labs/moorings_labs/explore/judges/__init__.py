"""The judges of a trial: one file for each promise, or for promises that share an instrument."""
