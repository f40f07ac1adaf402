"""The zone and region labels of PersistentVolumes, which older drivers set in place of a node affinity. Pure.

Source: kube-scheduler's VolumeZone plugin: a node without any such label passes, and a value may list zones as "a__b".
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import numpy as np

from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.node_selector_masks import values_mask
from moorings_core.ports.objects import Object, labels_of

OTHER_ZONE = "node(s) had no available volume zone"
LABELS = {
    f"{prefix}/{part}": f"topology.kubernetes.io/{part}"
    for prefix in ("failure-domain.beta.kubernetes.io", "topology.kubernetes.io")
    for part in ("zone", "region")
}
"""Each label, and the one that stands for it on a node that lacks it"""
Zones = Sequence[tuple[str, Sequence[str]]]
"""(label, allowed values)"""


def zones_of(volumes: Iterable[Object]) -> Zones:
    """Return what the volumes require of a node."""
    labels = (each for volume in volumes for each in labels_of(volume).items())
    return [(key, values) for key, value in labels if key in LABELS and all(values := value.split("__"))]


def filter_node(zones: Zones, node: Object) -> str:
    """Return the reason against a node, or ""."""
    labels = labels_of(node)
    elsewhere = any(labels.get(key, labels.get(LABELS[key])) not in values for key, values in zones)
    return OTHER_ZONE if elsewhere and not LABELS.keys().isdisjoint(labels) else ""


def rejected_nodes(columns: NodeInfoTable, zones: Zones) -> Booleans:
    """Return the nodes that `filter_node` rejects."""
    labelled = {key: columns.domains(key) >= 0 for key in LABELS}
    inside = [
        np.where(labelled[key], values_mask(columns, key, values), values_mask(columns, LABELS[key], values)) for key, values in zones
    ]
    rejected: Booleans = np.logical_or.reduce(list(labelled.values())) & ~np.logical_and.reduce(inside)
    return rejected
