"""Backups in the copier's process: a volume to a restic repository and back. Knows nothing of the API.

`jobs` has one function for each kind of task. `sandbox` confines restic, `restic` runs it and names the cause of a failure, `catalog`
is the format of the tags, and `restored` writes block volumes and finishes file systems.
restic is used rather than kopia because it stores extended attributes, ACLs and hard links, which kopia does not.
"""
