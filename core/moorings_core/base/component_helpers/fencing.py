"""Fencing: CSI drivers that can take a volume from a node that does not answer, and the nodes that count as lost. Pure."""

from moorings_core.ports.conditions import is_ready
from moorings_core.ports.objects import Object, annotations_of

FENCES = "storage.moorings.dev/fences"
"""Annotation of a CSIDriver, "true": once ControllerUnpublishVolume has succeeded, the node can't write, even if it still runs"""
UNREACHABLE: Object = {"key": "node.kubernetes.io/unreachable", "effect": "NoExecute"}


def fences(csi_driver: Object | None) -> bool:
    """Whether a driver fences."""
    if csi_driver is None or csi_driver["spec"].get("attachRequired") is False:
        return False
    return annotations_of(csi_driver).get(FENCES) == "true"


def is_lost(node: Object | None) -> bool:
    """Whether a node's pods are being evicted because it is silent. Nodes don't get that taint when most of them fall silent at once."""
    taints = (node or {}).get("spec", {}).get("taints") or ()
    return node is not None and any(UNREACHABLE.items() <= taint.items() for taint in taints) and not is_ready(node)
