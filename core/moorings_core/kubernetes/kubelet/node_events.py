"""Events about the node itself, such as NodeReady and NodeNotSchedulable. Pure.

Source: upstream's pkg/kubelet/nodestatus/setters.go and pkg/kubelet/kubelet_node_status.go.
"""

from collections.abc import Iterator

from moorings_core.client.events import EventType
from moorings_core.ports.objects import Object

NodeEvent = tuple[EventType, str, str]
"""(type, reason, message)"""
READY = {"True": "NodeReady", "False": "NodeNotReady"}


def reference(name: str) -> Object:
    """Return what events about a node refer to. Its uid is its name, as in the kubelet's: `kubectl describe node` looks for both."""
    return {"kind": "Node", "apiVersion": "v1", "metadata": {"name": name, "uid": name}}


def changes(name: str, known: Object, status: Object) -> Iterator[NodeEvent]:
    """Yield an event for each condition that is not as the API has it, and one for a reboot."""
    before = {c["type"]: c["status"] for c in known.get("conditions") or ()}
    for condition in status["conditions"]:
        kind, now = condition["type"], condition["status"]
        if before.get(kind, now) != now:
            reason = READY[now] if kind == "Ready" else condition["reason"].replace("Kubelet", "Node", 1)
            yield "Normal", reason, f"Node {name} status is now: {reason}"
    boot, last = status["nodeInfo"]["bootID"], (known.get("nodeInfo") or {}).get("bootID")
    if last and last != boot:
        yield "Warning", "Rebooted", f"Node {name} has been rebooted, boot id: {boot}"


def cordoned(name: str, before: Object, now: Object) -> Iterator[NodeEvent]:
    """Yield an event where a node takes new pods again, or takes none any more; given its object of then and now."""
    closed = bool(now["spec"].get("unschedulable"))
    if bool(before["spec"].get("unschedulable")) != closed:
        reason = "NodeNotSchedulable" if closed else "NodeSchedulable"
        yield "Normal", reason, f"Node {name} status is now: {reason}"
