"""Conditions of a Node."""

from moorings_core.ports.conditions import is_ready as is_ready
from moorings_core.ports.objects import Object


def takes_pods(node: Object) -> bool:
    """Whether a Node is Ready and the node controller has removed the taint that says otherwise."""
    return is_ready(node) and not any(taint["key"] == "node.kubernetes.io/not-ready" for taint in node["spec"].get("taints", ()))
