"""The PodScheduled condition of an unschedulable pod, and its status.nominatedNodeName."""

from moorings_core.ports import timestamps
from moorings_core.ports.conditions import dated
from moorings_core.ports.objects import Object, status_of


def unschedulable_patch(pod: Object, message: str, nominated: str = "") -> Object | None:
    """Return the strategic patch that sets both in a pod's status, or None if they are up to date."""
    status = status_of(pod)
    known = next((c for c in status.get("conditions", ()) if c["type"] == "PodScheduled"), None)
    same_node = nominated == (status.get("nominatedNodeName") or "")
    generation = pod["metadata"].get("generation")
    same = known is not None and known["status"] == "False" and known.get("message") == message
    if known is not None and same and known.get("observedGeneration") == generation and same_node:
        return None
    condition = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": message}
    condition |= {} if generation is None else {"observedGeneration": generation}
    node = {} if same_node else {"nominatedNodeName": nominated or None}
    return {"status": {"conditions": [dated(condition, known, timestamps.now())], **node}}
