"""Installs, changes, upgrades and recovers clusters. The package `cli` parses the arguments of these commands.

These packages are the work of commands:

    lifecycle, bundles    `cluster create | upgrade | delete` over SSH, and the wheels that hosts get
    install, uninstall    making this host a server or a node, and undoing that
    trials                trying a node's rules and a container, for `doctor` and for new hosts
    apply                 `apply` and `diff`, which compare a cluster with its file
    nodes, access         adding and removing nodes, and kubeconfigs with limited rights
    upgrades, report      `upgrade plan`, and the archive of `cluster report`
    recovery              `cluster backup` and `cluster restore`, which cover both the store and the volumes
    volume_scan           `volume scan`, which finds the volumes that have survived a loss
    acceptance            `cloud acceptance`, which tries a small cluster in the user's account

These also have parts that run in the cluster:

    keys                  certificates and the rotation of keys, in servers and on nodes
    restarts              restarts with new settings, in servers and on nodes
    store_backups         backups of the store alone, which servers also take on a schedule
"""
