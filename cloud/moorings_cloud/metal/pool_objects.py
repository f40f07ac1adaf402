"""IPAddressPool objects: what pools they make beside those of the cluster file, and what their status says. Pure."""

from __future__ import annotations

import datetime
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from ipaddress import ip_network

from moorings_core.base.name_lists import some
from moorings_core.base.scheme.selectors import LabelSelector, from_label_selector
from moorings_core.ports import timestamps
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.conditions import dated
from moorings_core.ports.objects import Object, is_deleting, name_of, spec_of
from moorings_core.ports.objects import status_of as stored_status_of

from .egress import parse_settings
from .pools import Pool, PoolError, Range, ServiceAllocation, parse_ranges

MOST = (1 << 63) - 1
"""The largest count that a status can hold"""


@dataclass(frozen=True, slots=True)
class PoolUse:
    """The use of a pool. assigned and available by family; outside: addresses from it that Services keep, though it no longer has them."""

    assigned: Mapping[str, int] = field(default_factory=dict)
    available: Mapping[str, int] = field(default_factory=dict)
    outside: Mapping[str, str] = field(default_factory=dict)


def parse_pool(obj: Object) -> Pool:
    """Return the pool of an object. Raises PoolError."""
    spec = spec_of(obj)
    given = spec.get("serviceAllocation")
    return Pool(
        name_of(obj),
        parse_ranges("spec.addresses", spec.get("addresses"), whole=True),
        spec.get("autoAssign") is not False,
        bool(spec.get("avoidBuggyIPs")),
        None if given is None else _allocation(given),
    )


def _allocation(given: Object) -> ServiceAllocation:
    return ServiceAllocation(
        int(given.get("priority") or 0),
        frozenset(given.get("namespaces") or ()),
        _selectors(given, "namespaceSelectors"),
        _selectors(given, "serviceSelectors"),
    )


def _selectors(given: Object, name: str) -> tuple[LabelSelector, ...]:
    try:
        return tuple(from_label_selector(selector) for selector in given.get(name) or ())
    except ValueError as error:
        raise PoolError(f"spec.serviceAllocation.{name}: {error}") from error


def reserved_ranges(config: ClusterConfig) -> Mapping[str, Range]:
    """Return the ranges that are the cluster's own, by what they are for."""
    own = [*(("pods", cidr) for cidr in config.network.pod_cidrs), *(("Services", cidr) for cidr in config.services.cidrs)]
    found = {f"{cidr}, the range of {what}": ip_network(cidr) for what, cidr in own}
    egress = parse_settings(config.cloud.parameters).ranges if config.cloud.backend == "metal" else ()
    reserved = {f"{part.first}-{part.last}, the egress addresses": part for part in egress}
    return reserved | {what: Range(network[0], network[-1]) for what, network in found.items()}


def choose_pools(
    fixed: Sequence[Pool], objects: Iterable[Object], reserved: Mapping[str, Range]
) -> tuple[tuple[Pool, ...], dict[str, str]]:
    """Return all pools that are used, and for objects that are not the reason.

    Of two that overlap the one is used that was found right as it is now, else the older. One that is being deleted gives no addresses.
    """
    pools, problems = list(fixed), dict[str, str]()
    for obj in sorted(objects, key=_rank):
        name = name_of(obj)
        try:
            pool = parse_pool(obj)
        except PoolError as error:
            problems[name] = str(error)
            continue
        if problem := _conflict(pool, pools, reserved):
            problems[name] = problem
        elif not is_deleting(obj):
            pools.append(pool)
    return tuple(pools), problems


def _rank(obj: Object) -> tuple[bool, str, str]:
    metadata, conditions = obj["metadata"], stored_status_of(obj).get("conditions") or ()
    right = any(
        (each["type"], each["status"], each.get("observedGeneration")) == ("Ready", "True", metadata.get("generation"))
        for each in conditions
    )
    return not right, str(metadata.get("creationTimestamp", "")), metadata["name"]


def _conflict(pool: Pool, others: Iterable[Pool], reserved: Mapping[str, Range]) -> str:
    for other in others:
        if other.name == pool.name:
            return f"the cluster file or another API group has a pool {pool.name}"
        if any(one.overlaps(two) for one in pool.ranges for two in other.ranges):
            return f"its addresses overlap those of the pool {other.name}"
    return next(
        (f"its addresses overlap {what}" for what, taken in reserved.items() if any(one.overlaps(taken) for one in pool.ranges)), ""
    )


def status_of(obj: Object, use: PoolUse, problem: str, now: datetime.datetime) -> Object:
    """Return the status of an object; a condition that stays the same keeps its time."""
    known = {each["type"]: each for each in stored_status_of(obj).get("conditions") or ()}
    generation = obj["metadata"].get("generation", 0)

    def condition(kind: str, holds: bool, reason: str, message: str) -> Object:
        made = {"type": kind, "status": str(holds), "reason": reason, "message": message, "observedGeneration": generation}
        return dated(made, known.get(kind), timestamps.stamp(now))

    counts = {f"{word}{family}": min(count, MOST) for word in ("assigned", "available") for family, count in getattr(use, word).items()}
    ready = condition("Ready", not problem, "Invalid" if problem else "InUse", problem)
    kept = condition("AddressesOutside", bool(use.outside), "KeptByServices" if use.outside else "None", describe_outside(use.outside))
    return {**counts, "conditions": [ready, kept]}


def describe_outside(outside: Mapping[str, str]) -> str:
    """Return in words which Services keep addresses that a pool no longer has."""
    if not outside:
        return ""
    named = some([f"{address} ({service})" for address, service in outside.items()])
    return f"Services keep addresses that are no longer in the pool: {named}"
