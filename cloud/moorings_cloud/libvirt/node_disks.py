"""What a node has to know of libvirt's volumes. It imports no SDK and calls no API."""

from collections.abc import Mapping, Sequence
from typing import Any

from moorings_core.ports.disks import Feature, NodeDisks


class LibvirtNodeDisks:
    """The part of the disks port that nodes use."""

    topology_key = "topology.libvirt.csi.moorings.dev/zone"
    features: frozenset[Feature] = frozenset({"snapshots", "clones", "resize"})

    def device_paths(self, disk_id: str, attached: str) -> Sequence[str]:
        """Return the link that udev makes."""
        return (f"/dev/disk/by-id/virtio-{attached}",)


def create(parameters: Mapping[str, Any]) -> NodeDisks:
    """Return it; no parameter matters."""
    return LibvirtNodeDisks()
