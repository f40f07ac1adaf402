"""The Ceph of a lab whose cluster file names no monitors: a real one, on a host of the lab, so that faults can hit it.

`daemons` makes the files and commands of one monitor, OSD and MDS; `setup` does what a Ceph's administrator does for moorings;
`defaults` writes it into the cluster file. `lifecycle.ceph_host` adds the host to a lab, and gives the cluster its Secrets.
"""
