"""Resource pools: the ResourceSlices of one driver and pool name, and what a node sees of them.

Source: k8s.io/dynamic-resource-allocation/structured, GatherPools.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from moorings_core.ports.objects import Object, name_of

from .devices import Counters, Device, PoolID, counters_of, reaches

INCOMPLETE = "being updated"
INVALID = "invalid"


@dataclass(frozen=True, slots=True, eq=False)
class PoolView:
    """A pool as a node sees it; nodes that see the same share one object. With a `problem` it has no devices."""

    id: PoolID
    problem: str = ""
    devices: Sequence[Device] = ()
    """Those that the node reaches, in the order in which they are tried"""
    consumers: Sequence[Device] = ()
    """All that consume counters, also on other nodes"""
    counters: Counters = field(default_factory=dict)
    waits: bool = False
    """Whether it has devices with binding conditions"""


class _Slice:
    def __init__(self, pool: PoolID, spec: Object, rules: Sequence[Object]) -> None:
        self.spec = spec
        self.generation: int = spec["pool"].get("generation", 0)
        self.devices = [Device(pool, spec, given, rules) for given in spec.get("devices") or ()]

    def reached(self, node: Object) -> tuple[Device, ...] | None:
        """Return the devices that a node reaches; None if the slice does not concern it."""
        if self.spec.get("perDeviceNodeSelection"):
            return tuple(device for device in self.devices if reaches(device.place, node)) or None
        return tuple(self.devices) if reaches(self.spec, node) else None


class Pool:
    """The slices of a pool at one moment, of all generations."""

    def __init__(self, id: PoolID, slices: Iterable[Object], rules: Iterable[Object] = ()) -> None:
        """rules: the specs of DeviceTaintRules."""
        self.id, own = id, [rule for rule in rules if selects_pool(rule, id)]
        self._slices = [_Slice(id, each["spec"], own) for each in sorted(slices, key=lambda each: name_of(each))]
        self._views: dict[tuple[tuple[_Slice, tuple[Device, ...]], ...], PoolView | None] = {}

    def view(self, node: Object) -> PoolView | None:
        """Return what a node sees; None if no slice concerns it, or only outdated ones."""
        seen = [(each, devices) for each in self._slices if (devices := each.reached(node)) is not None]
        if not seen:
            return None
        generation = max(each.generation for each, _ in seen)
        newest = tuple(pair for pair in seen if pair[0].generation == generation)
        if newest not in self._views:
            self._views[newest] = self._view([each for each, _ in newest], [device for _, devices in newest for device in devices])
        return self._views[newest]

    def _view(self, seen: Sequence[_Slice], devices: Sequence[Device]) -> PoolView | None:
        generation, count, whole = seen[0].generation, seen[0].spec["pool"]["resourceSliceCount"], seen
        if len(seen) != count:
            if any(each.generation > generation for each in self._slices):
                return None
            whole = [each for each in self._slices if each.generation == generation]
        return _validated(self.id, seen, whole, devices) if len(whole) == count else PoolView(self.id, INCOMPLETE)


def _validated(id: PoolID, seen: Sequence[_Slice], whole: Sequence[_Slice], devices: Sequence[Device]) -> PoolView:
    sets = [counter_set for each in whole for counter_set in each.spec.get("sharedCounters") or ()]
    counters, listed = counters_of(sets, "name"), [device for each in seen for device in each.devices]
    consumers = [device for each in whole for device in each.devices if device.counters]
    unique = len({device.name for device in listed}) == len(listed) and len({each["name"] for each in sets}) == len(sets)
    if not unique or any(not device.counters.keys() <= counters.keys() for device in consumers):
        return PoolView(id, INVALID)
    return PoolView(id, "", devices, consumers, counters, any(device.given.get("bindingConditions") for device in listed))


def pool_id(resource_slice: Object) -> PoolID:
    """Return the pool of a slice."""
    return PoolID(resource_slice["spec"]["driver"], resource_slice["spec"]["pool"]["name"])


def selects_pool(rule: Object, pool: PoolID) -> bool:
    """Whether the spec of a DeviceTaintRule may select devices of a pool; one without a selector selects none."""
    selector = rule.get("deviceSelector")
    return selector is not None and (selector.get("driver", pool.driver), selector.get("pool", pool.name)) == pool


def views_of(pools: Iterable[Pool], node: Object) -> tuple[PoolView, ...]:
    """Return what a node sees of pools, in the order in which they are tried: by name, those with binding conditions last."""
    views = (view for pool in pools if (view := pool.view(node)) is not None)
    return tuple(sorted(views, key=lambda view: (view.waits, view.id)))
