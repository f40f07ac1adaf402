"""Writes a server's objects and keys to a file, and restores them. The file's format is in `store.backup`."""
