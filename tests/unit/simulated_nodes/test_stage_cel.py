"""kwok's CEL in stages: its functions, and pods and nodes as Go structs."""

from __future__ import annotations

import pytest

from moorings_core.base import cel
from moorings_core.client.resources import CONFIG_MAPS, NODES, PODS
from moorings_core.kubernetes.simulated_nodes.errors import StageError
from moorings_core.kubernetes.simulated_nodes.stages.cel_queries import cel_query
from moorings_core.kubernetes.simulated_nodes.stages.fields import Fields
from moorings_testing import pod

from .support import seen, simulating
from .test_stages import all_of, stage

POD = {
    "metadata": {"creationTimestamp": "1970-01-01T00:01:00Z", "labels": {"empty": ""}},
    "spec": {"priority": 0, "containers": [{"resources": {"requests": {"cpu": "100m"}}}, {}]},
    "status": {"containerStatuses": [{"restartCount": 0}]},
}


def result(expression, obj=POD, kind="Pod"):
    return cel_query(Fields({"cel": {"expression": expression}}, "spec", "cel"), "condition", kind).result(obj)


@pytest.mark.parametrize(
    "expression",
    [
        "UnixSecond(self.metadata.creationTimestamp) == 60.0 && timestamp('1970-01-01T00:00:01.5Z').UnixSecond() == 1.5",
        "SinceSecond(self) > 1e9 && math.abs(Now().UnixSecond() - self.SinceSecond() - 60.0) < 30.0",
        "Now() - self.metadata.creationTimestamp > duration('1h') && self.SinceSecond() > 1e9",
        "Rand() != Rand()",
        "Quantity('100m') + '200m'.Quantity() == Quantity('0.3') && Quantity('1') - Quantity('3') == -Quantity('2')",
        "Quantity('1Ki') * 2 == Quantity('4Ki') * 0.5 && Quantity('1') / 3u == Quantity('333m')",
        "Quantity('1G') < Quantity('1Gi') && Quantity('1') >= Quantity('1000m') && Quantity('1k').asInteger() == 1000",
        "self.spec.containers.map(c, c.resources.requests['cpu'] * 2) == [Quantity('200m'), Quantity('0')]",
        "self.spec.containers.map(c, 'cpu' in c.resources.requests) == [true, false]",
        "self.status.podIP == '' && !self.spec.hostPID && self.metadata.finalizers == [] && !('a' in self.metadata.annotations)",
        "self.spec.affinity == null && self.metadata.deletionTimestamp < self.metadata.creationTimestamp",
        "!has(self.status.podIP) && !has(self.metadata.deletionTimestamp) && !has(self.metadata.annotations.a)",
        "has(self.spec.priority) && has(self.metadata.labels.empty) && self.status.containerStatuses.all(c, !has(c.restartCount))",
        "has(self.spec.containers.filter(c, has(c.resources))[0].resources.requests) && self.spec.priority + 1 > 0",
    ],
)
def test_what_holds_of_a_pod(expression):
    assert result(expression)


def test_other_kinds_are_json():
    assert result("self.metadata.creationTimestamp.endsWith('Z') && has(self.status.containerStatuses[0].restartCount)", kind="Service")


@pytest.mark.parametrize("value", ["Quantity('much')", "Quantity('1') / 0", "SinceSecond(self.spec)", "self.spec.misspelt"])
def test_a_failure_names_the_field(value):
    with pytest.raises(StageError, match=r"spec\.cel\.expression: (?!expected)"):
        result(f"size([{value}]) == 1")


def test_rand_is_uniform_over_versions_and_the_same_for_each():
    first, again = ([result("Rand() < 0.25", {"metadata": {"resourceVersion": str(i)}}) for i in range(200)] for _ in range(2))
    assert first == again and 35 < sum(first) < 65


@pytest.mark.parametrize("expression", ["Rand() < 1.0", "'1'.Quantity().isInteger()", "quantity('1') < quantity('2')"])
def test_the_cel_of_the_api_has_nothing_of_kwok(expression):
    assert result(expression)
    with pytest.raises(cel.CompileError):
        cel.compile(expression, {"self": cel.DYN})


@pytest.mark.parametrize(
    ("resource", "name", "expression"),
    [
        (PODS, "a", "self.status.podIP == '' && self.metadata.creationTimestamp <= Now()"),
        (NODES, "sim-1", "!self.spec.unschedulable && self.status.allocatable['memory'] > Quantity('1Gi')"),
        (CONFIG_MAPS, "a", "self.data.size.Quantity() > Quantity('1G') && SinceSecond(self) >= 0.0"),
    ],
)
async def test_stages_select_by_kwoks_functions(api, resource, name, expression):
    note = {"patch": {"root": "metadata", "template": "labels: {selected: it}"}}
    await api.create(pod("a", node="sim-1"), {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"size": "1Gi"}})
    async with simulating(api, stages=[stage(resourceRef={"kind": resource.kind}, selector=all_of(expression), steps=[note])]):
        await seen(api, resource, name, lambda obj: "selected" in obj["metadata"].get("labels", ()))
