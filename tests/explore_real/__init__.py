"""Searches databases that nobody here wrote for their published failures: `python -m tests.explore_real --help`."""
