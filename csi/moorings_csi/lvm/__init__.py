"""The storage backend `lvm`: a pool whose volumes are logical volumes, thick or thin, in volume groups of the node.

Start at `pool`. `locations` says where volumes fit, `logical_volumes` manages them, and `volume_group` runs LVM's commands.
"""
