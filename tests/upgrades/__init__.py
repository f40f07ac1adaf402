"""Upgrades from the last release to the working tree, on a lab at work (`make upgrades`)."""
