"""`moorings explore` on a cluster that `cluster create` has put on three bare hosts, with Ceph on their disks."""
