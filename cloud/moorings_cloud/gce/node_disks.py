"""What a node has to know of Compute Engine's disks. It imports no SDK and calls no API."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from moorings_core.ports.disks import Feature, NodeDisks

from .paths import last

_BY_ID = "/dev/disk/by-id"


class GceNodeDisks:
    """The part of the disks port that nodes use."""

    topology_key = "topology.gke.io/zone"
    features: frozenset[Feature] = frozenset({"snapshots", "clones", "resize", "modify", "multi_attach"})

    def device_paths(self, disk_id: str, attached: str) -> Sequence[str]:
        """Return the link that Google's udev rules make, then the one that exists without them for SCSI."""
        name = attached or default_device_name(disk_id)
        return (f"{_BY_ID}/google-{name}", f"{_BY_ID}/scsi-0Google_PersistentDisk_{name}")


def create(parameters: Mapping[str, Any]) -> NodeDisks:
    """Return it; no parameter matters."""
    return GceNodeDisks()


def default_device_name(handle: str) -> str:
    """Return the name under which Google's driver attaches a disk. Its VolumeAttachments do not record it."""
    return last(handle) + ("_regional" if handle.split("/")[-4:-3] == ["regions"] else "")
