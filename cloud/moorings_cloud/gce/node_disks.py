"""What a node has to know of Compute Engine's disks. It imports no SDK and calls no API."""

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from moorings_core.ports.disks import Feature, NodeDisks

from . import device_names
from .paths import last

_BY_ID = "/dev/disk/by-id"


class GceNodeDisks:
    """The part of the disks port that nodes use."""

    topology_key = "topology.gke.io/zone"
    features: frozenset[Feature] = frozenset({"snapshots", "clones", "resize", "modify", "multi_attach"})

    def device_paths(self, disk_id: str, attached: str) -> Sequence[str]:
        """Return the link that Google's udev rules make, then the one that exists without them for SCSI.

        If a link leads to another disk, return only the right device, once there is one: a pod would get another volume's data.
        """
        name = attached or default_device_name(disk_id)
        links = (f"{_BY_ID}/google-{name}", f"{_BY_ID}/scsi-0Google_PersistentDisk_{name}")
        if all(device_names.name_of(Path(link).resolve()) in ("", name) for link in links):
            return links
        device = device_names.find(name)
        return (str(device),) if device else ()


def create(parameters: Mapping[str, Any]) -> NodeDisks:
    """Return it; no parameter matters."""
    return GceNodeDisks()


def default_device_name(handle: str) -> str:
    """Return the name under which Google's driver attaches a disk. Its VolumeAttachments do not record it."""
    return last(handle) + ("_regional" if handle.split("/")[-4:-3] == ["regions"] else "")
