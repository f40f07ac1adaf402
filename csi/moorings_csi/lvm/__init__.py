"""The storage backend `lvm`: a pool whose volumes are logical volumes, thick or thin, in volume groups of the node."""
