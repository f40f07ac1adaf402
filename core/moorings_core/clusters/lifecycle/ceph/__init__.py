"""Ceph on the hosts' own disks. Ceph does the replication; this package installs it, and follows the file's `cephDisks`.

`host_state` reads a host with the `disk_functions`, and `cluster_state` reads Ceph through an `admin`. `disk_slots` matches the file's
disks with OSDs, `checks` is the preflight, and `monitors` chooses their hosts. A `census` puts these together.
`growth` adds what is missing, with the scripts of `host_files`, `daemons` and `osds`, and the `storage` that classes need.
`full_disks` lets new disks take data from full ones. `retirement` removes what has left the file, and `deletion` all of it.
`redundancy` lets other commands wait for Ceph. Labs share the `recipes`.

Ceph's fsid is the cluster's UID, so a disk's label and a restored backup both say which Ceph they belong to.
"""
