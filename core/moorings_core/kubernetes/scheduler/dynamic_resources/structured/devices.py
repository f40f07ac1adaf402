"""One device of a ResourceSlice, with the taints that DeviceTaintRules add. Source: resource.k8s.io/v1 Device."""

from collections.abc import Hashable, Sequence
from typing import NamedTuple

from moorings_core.base.component_helpers.node_affinity import matches_node_selector
from moorings_core.ports.objects import Object, name_of

from .capacity import nanos
from .selectors import Selector, Verdict
from .steps import Steps

BLOCKING_EFFECTS = ("NoSchedule", "NoExecute")
MAX_VERDICTS = 80
LOOKUP_STEPS = 4
Counters = dict[tuple[str, str], int]
"""Amounts by counter set and counter"""


class PoolID(NamedTuple):
    """The name of a pool is unique for its driver."""

    driver: str
    name: str

    def __str__(self) -> str:
        return f"{self.driver}/{self.name}"


class Device:
    """A device; `given` is its entry in the slice, `place` the slice's spec or that entry, whichever says which nodes reach it."""

    def __init__(self, pool: PoolID, spec: Object, given: Object, rules: Sequence[Object]) -> None:
        """rules: the specs of the DeviceTaintRules that select the pool."""
        self.pool, self.given = pool, given
        self.name: str = given["name"]
        self.place = given if spec.get("perDeviceNodeSelection") else spec
        self.shareable = bool(given.get("allowMultipleAllocations"))
        self.capacity: dict[str, Object] = given.get("capacity") or {}
        self.counters = counters_of(given.get("consumesCounters") or (), "counterSet")
        added = [rule["taint"] for rule in rules if rule["deviceSelector"].get("device", self.name) == self.name]
        self.taints = [taint for taint in (*(given.get("taints") or ()), *added) if taint.get("effect") in BLOCKING_EFFECTS]
        self._verdicts: dict[Selector, Verdict] = {}

    def __str__(self) -> str:
        return f"{self.pool}/{self.name}"

    def verdict(self, selector: Selector, steps: Steps) -> Verdict:
        """Return a selector's verdict. Raises SearchTooLong."""
        if selector not in self._verdicts:
            steps.spend(LOOKUP_STEPS)
            if len(self._verdicts) >= MAX_VERDICTS:
                self._verdicts = {}
            self._verdicts[selector] = selector.verdict(self.pool.driver, self.given, steps)
        return self._verdicts[selector]

    def attribute(self, name: str) -> Hashable | None:
        """Return the type and value of an attribute by its full name; those of the driver's own domain may be written without it."""
        attributes = self.given.get("attributes") or {}
        found = attributes.get(name) or attributes.get(name.removeprefix(f"{self.pool.driver}/"))
        return next(iter(found.items())) if found else None


def counters_of(sets: Sequence[Object], name_field: str) -> Counters:
    """Return the amounts of sharedCounters or consumesCounters, which name their counter sets in different fields."""
    return {(each[name_field], name): nanos(counter["value"]) for each in sets for name, counter in (each.get("counters") or {}).items()}


def reaches(place: Object, node: Object) -> bool:
    """Whether nodeName, allNodes or nodeSelector of a slice's spec or of a device includes a node."""
    if place.get("nodeName"):
        return bool(place["nodeName"] == name_of(node))
    return bool(place.get("allNodes")) or matches_node_selector(place.get("nodeSelector") or {}, node)
