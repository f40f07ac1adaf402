"""The profile `packing`, held against the lower bound."""

from random import Random

import pytest

from moorings_core.capacity import trace_generator
from moorings_core.capacity.compaction import compact, holds, lower_bound
from moorings_core.capacity.trace import Row
from moorings_core.client.resources import NODES, REPLICA_SETS
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.profiles.packing import PACKING
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE
from moorings_testing import builders as b


def row(kind, replicas, cpu, memory):
    return Row(0, kind, "", replicas, (("cpu", cpu * 1000), ("memory", memory << 30)))


@pytest.mark.slow
def test_a_load_of_500_machines_fits_on_nine_percent_more_than_the_lower_bound():
    def fits(seed, profile):
        cell = trace_generator.machines(random := Random(seed), 500)
        load = sorted(trace_generator.load(random, cell), key=lambda job: -job.priority)
        return holds(cell, int(1.09 * lower_bound(cell, load)), load, profile, seed)

    assert sum(fits(seed, PACKING) for seed in range(5)) >= 3, "the mark is about the median of five loads"
    assert not fits(1, DEFAULT_PROFILE)


@pytest.mark.parametrize(("tasks", "bound"), [(0, 0), (2, 1), (3, 2), (10, 2), (11, 3), (13, 4), (31, 7)])
def test_the_lower_bound_takes_machines_in_order_and_clones_the_cell(tasks, bound):
    assert lower_bound([row("machine", 1, 2, 64), row("machine", 1, 8, 64)], [row("job", tasks, 1, 1)]) == bound


def test_pods_of_opposite_shapes_share_machines():
    found = compact([row("machine", 10, 8, 8)], [row("job", 4, 5, 1), row("job", 4, 3, 7)], PACKING)
    assert (found.machines, found.lower_bound) == (4, 4)


def test_small_replicas_fill_one_of_many_empty_nodes():
    scheduler, owner = OfflineScheduler([PACKING]), b.deployment("web", metadata={"uid": "u"}) | {"kind": "ReplicaSet"}
    scheduler.add(NODES, (b.node(f"n{number}", cpu="32", memory="128Gi") for number in range(100)))
    scheduler.add(REPLICA_SETS, [owner])
    used = set()
    for number in range(100):
        decision = scheduler.schedule(b.pod(f"p{number}", labels={"app": "web"}, requests={"cpu": "250m", "memory": "512Mi"}, owner=owner))
        scheduler.assume(decision)
        used.add(decision.result.node)
    assert len(used) == 1
