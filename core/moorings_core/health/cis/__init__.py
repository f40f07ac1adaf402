"""The checks of `moorings cis`. They store nothing: they read, ask for reviews, and write as dry runs.

`rows` lists the checks, which are in `authorization`, `endpoints`, `settings`, `source_code` and `workloads`. `check` is their interface.
"""
