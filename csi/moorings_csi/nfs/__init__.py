"""The storage backend `nfs`: a volume is a directory on an existing export. The export holds all state, so any node can act.

Start at `driver` and `controller`. `exports` mounts volumes, and runs the process `worker`, which changes the `directories`.
"""
