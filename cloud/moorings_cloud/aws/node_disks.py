"""What a node has to know of EBS volumes. It imports no SDK and calls no API."""

from collections.abc import Mapping, Sequence
from typing import Any

from moorings_core.ports.disks import Feature, NodeDisks


class EbsNodeDisks:
    """The part of the disks port that nodes use."""

    topology_key = "topology.ebs.csi.aws.com/zone"
    features: frozenset[Feature] = frozenset({"snapshots", "clones", "resize", "modify", "multi_attach"})

    def device_paths(self, disk_id: str, attached: str) -> Sequence[str]:
        """Return the links that udev makes for NVMe, then the device name, which only instances on Xen have."""
        link = f"/dev/disk/by-id/nvme-Amazon_Elastic_Block_Store_{disk_id.replace('-', '')}"
        plain = attached.removeprefix("/dev/sd").removeprefix("/dev/xvd")
        return tuple(dict.fromkeys((link, f"{link}-ns-1", attached, f"/dev/xvd{plain}", f"/dev/sd{plain}")))


def create(parameters: Mapping[str, Any]) -> NodeDisks:
    """Return it; no parameter matters."""
    return EbsNodeDisks()
