"""Ceph on the hosts' own disks, in labs like metal: real daemons under Debian's unit files, on loop devices."""
