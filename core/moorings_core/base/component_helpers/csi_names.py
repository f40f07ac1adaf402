"""Names and labels by which agents and the server know each other's CSI objects.

Source: upstream's attach/detach controller and external-provisioner.
"""

import hashlib
import re

CAPACITY_DRIVER = "csi.storage.k8s.io/drivername"
"""Label of a CSIStorageCapacity: the driver that it is about"""
CAPACITY_MANAGER = {"app.kubernetes.io/managed-by": "moorings"}
"""Label of the CSIStorageCapacities that agents write"""


def attachment_name(driver: str, handle: str, node: str) -> str:
    """Return the name of the VolumeAttachment, the same as upstream's."""
    return "csi-" + hashlib.sha256(f"{handle}{driver}{node}".encode()).hexdigest()


def is_attachment_name(name: str) -> bool:
    """Whether a name is one that `attachment_name` gives."""
    return re.fullmatch("csi-[0-9a-f]{64}", name) is not None


def unique_name(driver: str, handle: str) -> str:
    """Return a volume's name in a Node's status."""
    return f"kubernetes.io/csi/{driver}^{handle}"


SNAPSHOT_TOPOLOGY = "storage.moorings.dev/topology"
"""JSON of the topology of the driver that took a snapshot: only it can delete one that is on one node."""
