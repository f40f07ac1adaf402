"""Filters and scores that choose the node of one pod, with their caches and fast paths. Start at `schedule_one`."""
