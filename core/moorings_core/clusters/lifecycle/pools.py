"""Which machines a cloud has to create, start and delete for the pools of a file. Pure.

The same machines and file give the same plan, and a plan that was followed halfway gives its remainder.
"""

from __future__ import annotations

import itertools
from collections import Counter
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field

from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.config.machines_section import MOST_MACHINES
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.machines import POOL_LABEL, SPOT_LABEL, PoolConfig
from moorings_core.ports.provisioning import Machine, MachineState

from .errors import Refused


@dataclass(frozen=True, slots=True)
class Launch:
    """A machine to create or start. zones: to try in this order; existing: the machine, if it is only to be started."""

    name: str
    pool: PoolConfig
    zones: tuple[str, ...]
    existing: Machine | None = None


@dataclass(slots=True)
class PoolPlan:
    """running: those that stay as they are. dying: those that are being deleted, whose names may be needed again."""

    running: list[Machine] = field(default_factory=list)
    launches: list[Launch] = field(default_factory=list)
    surplus: list[Machine] = field(default_factory=list)
    dying: list[Machine] = field(default_factory=list)


@dataclass(frozen=True, slots=True)
class Unwanted:
    """The names of machines that go before others, and of zones that can't be used."""

    replaced: Collection[str] = ()
    """They go in any case, and get successors"""
    idle: Collection[str] = ()
    """Servers that do not hold the store"""
    deviating: Collection[str] = ()
    zones: Collection[str] = ()
    """The cloud can't list them, so they may have further machines"""


NO_PREFERENCE = Unwanted()


def plan_pools(
    cluster: str,
    pools: Sequence[PoolConfig],
    machines: Sequence[Machine],
    default_zones: Sequence[str],
    placement: Placement | None = None,
    unwanted: Unwanted = NO_PREFERENCE,
) -> PoolPlan:
    """Raises Refused if the roles of a pool have changed, or if a machine that it lacks may be in a zone that can't be listed."""
    alive = sorted((machine for machine in machines if machine.state != MachineState.DELETING), key=_age)
    plan = PoolPlan(dying=[machine for machine in machines if machine.state == MachineState.DELETING])
    plan.surplus += [machine for machine in alive if machine.pool not in {pool.name for pool in pools}]
    for pool in pools:
        members = [machine for machine in alive if machine.pool == pool.name]
        if changed := [machine for machine in members if set(machine.roles) != set(pool.roles)]:
            raise Refused(f"the pool {pool.name} was created with the roles {', '.join(changed[0].roles)}, which can't change")
        zones = pool.zones or tuple(default_zones)
        replaced = [machine for machine in members if machine.name in unwanted.replaced]
        members = [machine for machine in members if machine not in replaced]
        plan.surplus += replaced
        while len(members) > pool.count:
            plan.surplus.append(_first_to_go(members, zones, placement or Placement((), (), ()), plan.surplus, unwanted))
            members.remove(plan.surplus[-1])
        plan.running += [machine for machine in members if machine.state == MachineState.RUNNING]
        plan.launches += [Launch(member.name, pool, (member.zone,), member) for member in members if member.state != MachineState.RUNNING]
        if len(members) < pool.count and (hidden := [zone for zone in zones if zone in unwanted.zones]):
            advice = "Wait, or give up its machines there by listing only other `zones` in the pool"
            raise Refused(f"the cloud can't list {', '.join(hidden)}, where the pool {pool.name} may have machines. {advice}")
        plan.launches += _additions(cluster, pool, members, zones, replaced, is_outage=bool(unwanted.zones))
    return plan


def labels_of_pool(pool: PoolConfig) -> dict[str, str]:
    """Return the labels of a pool's nodes."""
    return {**pool.labels, POOL_LABEL: pool.name, **({SPOT_LABEL: "true"} if pool.spot else {})}


def _age(machine: Machine) -> tuple[int, str]:
    """Sorts -10 after -9."""
    return len(machine.name), machine.name


def _first_to_go(
    members: Sequence[Machine], zones: Sequence[str], placement: Placement, leaving: Sequence[Machine], unwanted: Unwanted
) -> Machine:
    """One that is down, else one that differs from the pool. Among equals, one that costs no data or workload."""
    sizes = Counter(machine.zone for machine in members)
    gone = [machine.name for machine in leaving]

    def urgency(machine: Machine) -> tuple[bool, ...]:
        return (
            machine.state == MachineState.STOPPED,
            machine.name in unwanted.idle,
            not is_ready(placement.nodes.get(machine.name, {})),
            machine.zone not in zones or machine.name in unwanted.deviating,
        )

    def is_free(machine: Machine) -> bool:
        return not any(loss.waiver for loss in placement.losses([machine.name], gone))

    highest = max(map(urgency, members))
    candidates = [machine for machine in members if urgency(machine) == highest]
    candidates.sort(key=lambda machine: (sizes[machine.zone], _age(machine)), reverse=True)
    return next(filter(is_free, candidates), candidates[0])


def _additions(
    cluster: str, pool: PoolConfig, members: Sequence[Machine], zones: Sequence[str], replaced: Sequence[Machine], *, is_outage: bool
) -> Iterator[Launch]:
    """Each takes the lowest free number, and the emptiest zone.

    A successor stays in the zone of its predecessor's disks. It takes a higher number, since lost volumes may still name a lower one.
    During an outage, numbers begin above the size of any pool, since a machine that can't be seen may have a lower one.
    """
    sizes = Counter(machine.zone for machine in members)
    taken = {machine.name for machine in (*members, *replaced)}
    names = [f"{cluster}-{pool.name}-{number}" for number in range(MOST_MACHINES + 1 if is_outage else 1, 2 * MOST_MACHINES)]
    start = max((index for index, name in enumerate(names) if name in taken), default=0) if replaced else 0
    free = (name for name in (*names[start:], *names[:start]) if name not in taken)
    inherited = [machine.zone for machine in replaced if machine.zone in zones]
    for name in itertools.islice(free, pool.count - len(members)):
        order = (inherited.pop(0),) if inherited else tuple(sorted(zones, key=sizes.__getitem__))
        sizes[order[0]] += 1
        yield Launch(name, pool, order)
