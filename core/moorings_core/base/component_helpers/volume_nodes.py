"""Which nodes reach a PersistentVolume."""

from collections.abc import Iterable

from moorings_core.ports.objects import Object, status_of

from .node_affinity import matches_node_selector


def reaches(node: Object, volume: Object) -> bool:
    """Whether a volume's node affinity admits a node."""
    required = (volume["spec"].get("nodeAffinity") or {}).get("required")
    return not required or matches_node_selector(required, node)


def is_node_path(volume: Object) -> bool:
    """Whether a volume is a path, which has different contents on each node."""
    return "hostPath" in volume["spec"] or "local" in volume["spec"]


def is_released(volume: Object) -> bool:
    """Whether a volume's claim is gone or has moved away."""
    return status_of(volume).get("phase") == "Released"


def is_stranded(volume: Object, nodes: Iterable[Object]) -> bool:
    """Whether a volume is tied to nodes of which none exists, so that no driver can delete it."""
    return bool(volume["spec"].get("nodeAffinity")) and not any(reaches(node, volume) for node in nodes)


def stranded_advice(name: str) -> str:
    """Return what to do about a stranded volume."""
    return (
        f'bring its node back, or remove only the object: kubectl patch pv {name} -p \'{{"metadata":{{"finalizers":null}}}}\' '
        f"after kubectl delete pv {name} --wait=false"
    )
