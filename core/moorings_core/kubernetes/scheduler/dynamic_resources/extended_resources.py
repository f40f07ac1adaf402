"""Extended resources that a DeviceClass backs: on nodes that have none allocatable, devices are allocated in their place.

Source: k8s.io/dynamic-resource-allocation/deviceclass/extendedresourcecache; shouldDelegateResourceToDRA of NodeResourcesFit.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

import numpy as np

from moorings_core.base.values.quantity import to_int
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_resources import MAX_AMOUNT
from moorings_core.ports.objects import Object, spec_of, status_of

IMPLICIT_PREFIX = "deviceclass.resource.kubernetes.io/"


class ExtendedResources:
    """Which class backs a resource, and on which nodes; there the node table's limit is lifted, so that the plugin alone decides."""

    def __init__(self, nodes: NodeInfoTable) -> None:
        self._nodes = nodes
        self.classes: dict[str, str] = {}
        """By the name of the resource"""
        self._delegated: dict[str, tuple[int, Booleans]] = {}

    def set_classes(self, classes: Mapping[str, Object]) -> None:
        """Take in all DeviceClasses; of those that name one resource the newest wins, then the first by name."""
        by_age = sorted(sorted(classes, reverse=True), key=lambda name: classes[name]["metadata"].get("creationTimestamp") or "")
        named = {resource: name for name in by_age if (resource := spec_of(classes[name]).get("extendedResourceName"))}
        self.classes = named | {IMPLICIT_PREFIX + name: name for name in classes}
        for resource in self._delegated.keys() - self.classes.keys():
            self._nodes.set_allocatable(resource, np.flatnonzero(self._nodes_without(resource)), 0)
            del self._delegated[resource]

    def asked(self, spec: Object) -> list[str]:
        """Return the backed resources that the containers of a pod request."""
        containers = (*(spec.get("initContainers") or ()), *spec["containers"])
        requests = (each for container in containers for each in ((container.get("resources") or {}).get("requests") or {}).items())
        return sorted({name for name, amount in requests if name in self.classes and to_int(amount)})

    def groups(self, resources: Sequence[str]) -> Iterator[tuple[dict[str, str], Booleans]]:
        """Split the nodes by which of the resources are allocated as devices there; yield these with their classes, and the nodes."""
        groups: list[tuple[dict[str, str], Booleans]] = [({}, self._nodes.present.copy())]
        for resource in resources:
            without, backed = self._nodes_without(resource), {resource: self.classes[resource]}
            halves = (half for names, nodes in groups for half in ((names | backed, nodes & without), (names, nodes & ~without)))
            groups = [half for half in halves if half[1].any()]
        return iter(groups)

    def _nodes_without(self, resource: str) -> Booleans:
        seen, without = self._delegated.get(resource, (0, np.zeros(0, bool)))
        if len(without) < self._nodes.capacity:
            without = np.concatenate([without, np.zeros(self._nodes.capacity - len(without), bool)])
        changed = self._nodes.node_changes.since(seen)
        for position in changed.tolist():
            node = self._nodes.nodes[position]
            without[position] = node is not None and not to_int((status_of(node).get("allocatable") or {}).get(resource, 0))
        if len(changed):
            self._nodes.set_allocatable(resource, changed[without[changed]], MAX_AMOUNT)
        self._delegated[resource] = (self._nodes.node_changes.last, without)
        return without
