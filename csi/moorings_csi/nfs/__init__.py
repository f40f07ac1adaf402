"""The storage backend `nfs`: a volume is a directory on an existing export. The export holds all state, so any node can act."""
