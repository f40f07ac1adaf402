"""What one pod needs of a node: the allocations that its claims have, and devices for those that have none."""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.kubernetes.scheduler.state.node_array_types import Booleans
from moorings_core.ports.objects import Object, key_of, name_of, spec_of

from .catalog import DeviceCatalog
from .claim_tracker import ClaimTracker, allocation_of
from .extended_claim import ExtendedClaim, extended_claim
from .extended_resources import ExtendedResources
from .feasibility import Feasibility
from .pod_claims import check_classes, usable_claims
from .shape import Shape

MAX_SHAPES = 32


class Search(NamedTuple):
    """The answers for a group of nodes; groups differ in which extended resources are devices there."""

    nodes: Booleans
    answers: Feasibility
    extended: ExtendedClaim | None


@dataclass(frozen=True, slots=True)
class Demand:
    """allocated: claims with their allocations, stored or in flight. A node in no search needs no further devices."""

    allocated: Sequence[tuple[Object, Object]]
    unallocated: Sequence[Object]
    searches: Sequence[Search]


class Demands:
    """Works out demands; pods whose claims ask for the same share the answers."""

    def __init__(self, catalog: DeviceCatalog, tracker: ClaimTracker) -> None:
        self._catalog, self._tracker = catalog, tracker
        self.extended = ExtendedResources(catalog.nodes)
        self._classes: dict[str, Object] = {}
        self._shapes = BoundedCache[str, Feasibility](MAX_SHAPES, long_keys=True)

    def class_changed(self, old: Object | None, new: Object | None) -> None:
        """Take in a change of a DeviceClass."""
        if new is not None:
            self._classes[name_of(new)] = new
        elif old is not None:
            del self._classes[name_of(old)]
        self._shapes.clear()
        self.extended.set_classes(self._classes)

    def of(self, pod: Object) -> Demand:
        """Return the demand of a pod. Raises Rejected."""
        claims = [(claim, self._allocation(claim)) for claim in usable_claims(pod, self._tracker.get)]
        unallocated = [claim for claim, allocation in claims if allocation is None]
        own, searches = [devices_of(claim) for claim in unallocated], []
        for devices in own:
            check_classes(devices, self._classes)
        for classes, nodes in self.extended.groups(self.extended.asked(pod["spec"])):
            extended = extended_claim(pod["spec"], classes) if classes else None
            if own or extended:
                searches.append(Search(nodes, self._answers([*own, extended.devices] if extended else own), extended))
        return Demand([(claim, allocation) for claim, allocation in claims if allocation is not None], unallocated, searches)

    def _allocation(self, claim: Object) -> Object | None:
        flight = self._tracker.in_flight(key_of(claim))
        return flight.allocation if flight else allocation_of(claim)

    def _answers(self, claims: Sequence[Object]) -> Feasibility:
        text = json.dumps([(each.get("requests"), each.get("constraints")) for each in claims])
        found = self._shapes[text] if text in self._shapes else Feasibility(Shape(claims, self._classes), self._catalog)
        self._shapes[text] = found
        return found


def devices_of(claim: Object) -> Object:
    """Return spec.devices."""
    devices: Object = spec_of(claim).get("devices") or {}
    return devices
