"""`moorings uninstall`: takes a server and an agent off this host. Each stage reads the host and plans what is left, so it can be repeated."""
