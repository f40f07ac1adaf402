"""what-if places a gang whole or not at all."""

import pytest

from moorings_core.capacity.errors import BadInput
from moorings_testing import in_memory_api
from tests.unit.scheduler.test_gangs import GATED

from .test_what_if import ask, fates, nodes, template, thing, workload


def gang(replicas, least):
    group = thing("scheduling.k8s.io/v1beta1", "PodGroup", "g", spec={"schedulingPolicy": {"gang": {"minCount": least}}})
    return group, workload("ReplicaSet", "a", template("a", schedulingGroup={"podGroupName": "g"}), replicas=replicas)


@pytest.mark.parametrize(
    ("replicas", "least", "placed", "reason"),
    [(5, 3, 4, "0/1 nodes are available"), (5, 5, 0, "only 4 of the 5 pods it lacks fit"), (2, 3, 0, "needs 3 pods and has fewer")],
)
async def test_a_gang_is_placed_only_if_its_min_count_fits(replicas, least, placed, reason):
    async with in_memory_api(GATED) as api:
        await nodes(api, 4)
        report = await ask(api, *gang(replicas, least))
    assert fates(report)["added", "placed", "n0"] == placed
    assert [reason in pod["reason"] for pod in report["pods"] if pod["outcome"] == "waits"] == [True] * (replicas - placed)


async def test_a_cluster_without_the_gate_takes_no_pod_group(api):
    await nodes(api, 4)
    assert fates(await ask(api, gang(5, 5)[1]))["added", "placed", "n0"] == 4
    with pytest.raises(BadInput, match="GenericWorkload"):
        await ask(api, *gang(5, 5))
