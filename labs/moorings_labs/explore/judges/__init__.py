"""The judges of a trial: one file for each promise, or for promises that share an instrument.

`judge` is the interface. `recovery`, `traffic`, `writes`, `leaks`, `status` and `clear_text` are built in; `declared` runs a user's checks.
"""
