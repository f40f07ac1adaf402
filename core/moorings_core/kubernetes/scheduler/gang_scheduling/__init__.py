"""Schedules the pods of a PodGroup together. `gangs` puts the parts together.

`gang_cycle` decides by a `gang_trial` of the `gang_members`. If they don't fit, `gang_failure` parks them, and `gang_reports` says why.
"""
