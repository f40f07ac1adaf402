"""One node of a lab: its files, namespaces and processes. `node_init` is started by path and imports only `root_filesystem`."""
