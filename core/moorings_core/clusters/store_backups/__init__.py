"""Writes a server's objects and keys to a file, and restores them. The file's format is in `kubernetes.store.backup`.

The commands use `save` and `restore`. In the server, `backup_schedule` starts `scheduled_backup` as a separate process. `backup_directory`
is a target for those backups, and `backup_retention` decides which are kept.
"""
