"""Schedules the pods of a PodGroup together. `gangs` puts the parts together."""
