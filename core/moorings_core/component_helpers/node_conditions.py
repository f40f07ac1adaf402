"""Conditions of a Node."""

from __future__ import annotations

from moorings_core.ports.objects import Object


def is_ready(node: Object) -> bool:
    """Whether a Node has the condition Ready."""
    return any(c["type"] == "Ready" and c["status"] == "True" for c in (node.get("status") or {}).get("conditions") or ())


def takes_pods(node: Object) -> bool:
    """Whether a Node is Ready and the node controller has removed the taint that says otherwise."""
    return is_ready(node) and not any(taint["key"] == "node.kubernetes.io/not-ready" for taint in node["spec"].get("taints", ()))
