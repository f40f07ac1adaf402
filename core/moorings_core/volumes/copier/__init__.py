"""Incremental copy of a volume that is in use: a file system with all attributes, or a block device. Knows nothing of Kubernetes.

A round brings the target to what the source has: `tree` scans, `tree_plan` decides on names (pure), `file_copy` on bytes, with
`changed_blocks` where the kernel tells which have changed. `target` writes, syncs, and reads back by checksums; `remote` is the same on
another node. It runs as a process of its own (`__main__`), so that no agent waits for a disk.
Start at `rounds`. The same process runs restic for `backups`, and does the `measuring` for plans.
"""
