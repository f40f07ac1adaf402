"""One node of a lab: its files, namespaces and processes. `node_init` is started by path and imports only `root_filesystem`
and `clean_start`.

`node_files` writes the configuration, `node_namespaces` starts `node_init` as PID 1, and `node_processes` powers the node off. `root_plan`
describes its root, and `node_zygote` lets agents share memory. A `bare_machine` runs the scripts of `guest` in place of systemd.
With `cephDisks` it is also a `ceph_machine`.
"""
