"""`moorings cloud acceptance`: tries a small trial cluster in the user's account, and deletes it.

`trial_file` derives the trial cluster's file, and `steps` tries that cluster with the pods of `disk_probe`. `trial_process` runs the steps
in a process that can be killed, `cleanup` deletes what they have created, and `transcript` is the record. `run` puts these together.
"""

STEPS = ("create", "network", "loadbalancer", "disk", "encrypted", "growth", "snapshot", "stop", "recovery")
OPTIONAL_STEPS = tuple(name for name in STEPS if name not in ("create", "disk"))
