"""Makes this host a server or a node: flags, checks, joining, the unit for systemd, and the wait until it is ready.

Start at `server` or `agent`, whose shared steps are in `process`. `install_checks` examines the host, `join` gets a node's certificate,
`systemd_units` has the units, and `install_wait` waits for the result.
"""
