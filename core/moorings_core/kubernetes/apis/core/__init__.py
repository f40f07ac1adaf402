"""The core API group, with one module for each kind.

`pod`, `service`, `persistentvolume` and `persistentvolumeclaim` are packages. `workload` and `replica_counts` are not kinds: they have what
ReplicationControllers share with the kinds of the group apps.
"""
