"""The score of a node for unbound claims: by how much they would use of its matching volumes, else of its storage capacity. Pure.

Source: Score of kube-scheduler's VolumeBinding plugin (KEP-4049, storage capacity scoring).
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from moorings_core.ports.objects import Object
from moorings_core.values.quantity import to_int

from .scoring_strategies import broken_line
from .volume_binding import PodClaims, VolumeView, capacity_for


def capacity_score(claims: PodClaims, node: Object, view: VolumeView, shape: Sequence[tuple[int, int]]) -> int:
    """Return 0..100: the mean over storage classes of the shape's score for their utilization."""
    given, requested, capacity = claims.existing.on(node) or {}, Counter[str](), Counter[str]()
    for claim, storage_class in claims.waiting:
        name, volume = storage_class["metadata"]["name"], given.get(claim["metadata"]["name"])
        if volume is not None:
            capacity[name] += to_int(str(volume["spec"]["capacity"]["storage"]))
        elif not given and (room := capacity_for(claim, storage_class, node["metadata"].get("labels", {}), view)):
            capacity[name] = to_int(str(room.get("capacity") or "0"))
        else:
            continue
        requested[name] += to_int(str(claim["spec"].get("resources", {}).get("requests", {}).get("storage", "0")))
    scores = [broken_line(shape, min(requested[name] * 100 // total, 100) if total else 100) for name, total in capacity.items()]
    return (2 * sum(scores) + len(scores)) // (2 * len(scores)) if scores else 0
