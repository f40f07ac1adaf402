"""Cell compaction, Borg's measure of packing: the fewest machines that hold a load, when it is scheduled from scratch. Pure.

Machines are taken in a random order, so that a smaller cell has the same mix of shapes; a cell that is too small is cloned. The search is
binary, and so assumes that a load that fits also fits on more machines.
"""

from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Sequence
from random import Random
from typing import NamedTuple

from moorings_core.client.resources import NODES
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.profiles.profile import Profile
from moorings_core.kubernetes.scheduler.state.pod_resources import PODS

from .trace import Row
from .trace_objects import DEFAULT_PODS, node_of, pod_of, pod_spec

PENDING_SHARE = 0.002
"""So many of the tasks may be left over: a few picky ones would otherwise decide the result"""
MAX_GROWTH = 4
"""The search ends at so many times the lower bound, or the cell if that is larger"""


class Compaction(NamedTuple):
    """machines: None if no cell up to `searched` machines holds the load. misfits: tasks left out, as no empty machine holds them."""

    tasks: int
    misfits: int
    lower_bound: int
    machines: int | None
    searched: int


def compact(machines: Sequence[Row], jobs: Sequence[Row], profile: Profile, seed: int = 0) -> Compaction:
    """Return how few of the machines hold all tasks of the jobs, which are scheduled by priority, then in their order."""
    cell = [row for row in machines for _ in range(row.replicas)]
    Random(seed).shuffle(cell)
    shapes = list({(row.resources, row.labels): row for row in cell}.values())
    load = sorted((job for job in jobs if any(_fits(job, shape) for shape in shapes)), key=lambda job: -job.priority)
    tasks, bound = sum(job.replicas for job in load), lower_bound(cell, load)
    most = max(MAX_GROWTH * bound, len(cell))
    found = _fewest(lambda size: holds(cell, size, load, profile, seed), bound, most)
    return Compaction(tasks, sum(job.replicas for job in jobs) - tasks, bound, found, most)


def lower_bound(cell: Sequence[Row], load: Sequence[Row]) -> int:
    """Return how many machines, in the cell's order, have as much of each resource as the load asks for; the cell has some of each."""
    wanted, size = Counter[str](), 0
    for job in load:
        wanted.update({name: value * job.replicas for name, value in (*job.resources, (PODS, 1))})
    whole = sum((Counter(_capacity(row)) for row in cell), Counter[str]())
    if clones := max(((value - 1) // whole[name] for name, value in (+wanted).items()), default=0):
        wanted.subtract({name: value * clones for name, value in whole.items()})
    while +wanted:
        wanted.subtract(_capacity(cell[size]))
        size += 1
    return clones * len(cell) + size


def holds(cell: Sequence[Row], size: int, load: Sequence[Row], profile: Profile, seed: int) -> bool:
    """Whether the first `size` machines hold the load."""
    scheduler, may_wait, number = OfflineScheduler([profile], seed=seed), int(PENDING_SHARE * sum(job.replicas for job in load)), 0
    scheduler.add(NODES, (node_of(cell[index % len(cell)], str(index)) for index in range(size)))
    for job in load:
        spec = pod_spec(job, preempts=False)
        for left in range(job.replicas, 0, -1):
            decision = scheduler.schedule(pod_of(spec, number := number + 1))
            if not decision.result.node:
                may_wait -= left
                break
            scheduler.assume(decision)
        if may_wait < 0:
            return False
    return True


def _fewest(suffices: Callable[[int], bool], least: int, most: int) -> int | None:
    """Search upwards in growing steps, then between the last two: the answer is mostly near the lower bound."""
    low, high, step = least, least, max(least // 16, 1)
    while not suffices(high := min(high + step, most)):
        if high == most:
            return None
        low, step = high + 1, step * 2
    return low + bisect_left(range(low, high), True, key=suffices)


def _capacity(machine: Row) -> dict[str, int]:
    return {PODS: DEFAULT_PODS, **dict(machine.resources)}


def _fits(job: Row, machine: Row) -> bool:
    there = _capacity(machine)
    return set(job.labels) <= set(machine.labels) and all(value <= there.get(name, 0) for name, value in job.resources)
