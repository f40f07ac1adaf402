"""Makes this host a server or a node: flags, checks, joining, the unit for systemd, and the wait until it is ready."""
