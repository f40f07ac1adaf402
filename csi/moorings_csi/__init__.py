"""The storage backends, which are CSI drivers. See csi/README.md.

One driver serves all local pools: `image_pool`, `btrfs_pool`, `hostpath_pool` and `lvm`. `nfs`, `ceph` and a cloud's `disks` have their own
drivers, and `external` runs that of another project. `luks` encrypts any block device, and `room` computes what a new volume offers.

The layers of the pools' driver: `backends`, `cli` (entry points) > `driver` > `server`, `registration` (sockets) > `controller`,
`controller_snapshots`, `node`, `identity` (the RPCs) > `volumes`, `snapshots`, `staging`, `ephemeral` (operations and their order) > `pool`
(the pool interface) and the pools > `ledger`, `journal`, `records`, `failpoints`. This package imports core, but no other backend package.
CSI calls come in over a unix socket; files, subvolumes, loop devices and mounts go out.
"""
