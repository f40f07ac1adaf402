"""Reclaimed pods: those that run on what a node's other pods request and don't use. They ask for it as extended resources. Pure."""

from moorings_core.ports.node import RECLAIMED
from moorings_core.ports.objects import Object

# A reclaimed pod takes one of PODS in place of one of the node's `pods`
MILLICPU = f"{RECLAIMED}millicpu"
MEMORY = f"{RECLAIMED}memory"
PODS = f"{RECLAIMED}pods"

KEEP = f"{RECLAIMED}keep"
"""A pod's annotation; "true": nothing is reclaimed of its requests"""


def is_reclaimed(pod: Object) -> bool:
    """Whether a container of the pod asks for a reclaimed resource."""
    containers = (*pod["spec"].get("containers", ()), *(pod["spec"].get("initContainers") or ()))
    return any(name.startswith(RECLAIMED) for each in containers for name in (each.get("resources") or {}).get("requests") or ())
