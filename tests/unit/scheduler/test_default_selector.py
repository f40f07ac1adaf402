"""Which pods a pod is spread among by default. Source: upstream's pkg/scheduler/framework/plugins/helper/spread_test.go"""

from __future__ import annotations

import pytest

from moorings_core.base.limits import LARGE_CACHED_BYTES
from moorings_core.client.large_objects import run_in_worker_thread
from moorings_core.client.resources import PODS, REPLICA_SETS, REPLICATION_CONTROLLERS, SERVICES, STATEFUL_SETS
from moorings_core.kubernetes.scheduler.cycles import scheduling_cycle
from moorings_core.kubernetes.scheduler.state.default_selector import DefaultSelector, ServiceSelectors
from moorings_core.kubernetes.scheduler.state.label_index import MAX_COMPARED_LABELS
from moorings_core.ports.objects import Resource

from .objects import pod
from .test_preemption_executor import scheduling

OWN = {"controllerLabel": "x"}
DATABASES = Resource("example.org", "v1", "databases", "Database", True)
EXPRESSIONS = [{"key": "tier", "operator": "Exists"}]


def service(name, selector, namespace="d"):
    return {"metadata": {"name": name, "namespace": namespace}, "spec": {"selector": selector}}


def controlled_by(resource, name):
    return {"apiVersion": resource.api_version, "kind": resource.kind, "name": name, "uid": name, "controller": True}


def services(*objects):
    found = ServiceSelectors()
    for each in objects:
        found.changed(None, each)
    return found


def selecting(found, labels, namespace="d"):
    return {key.name for key in found.selecting(namespace, labels)}


@pytest.mark.parametrize(("number", "expected"), [(0, {"s0"}), (1, {"s1"}), (2, {"s2"}), (3, set()), (4, set())])
def test_services_that_select_a_pod(number, expected):
    """Source: TestGetPodServices"""
    found = services(*(service(f"s{i}", {"app": f"test-{i}"}) for i in range(3)))
    assert selecting(found, {"app": f"test-{number}", "label": f"label-{number}"}) == expected


def test_a_service_selects_pods_of_its_namespace_with_all_its_labels():
    two, one = {"a": "1", "b": "2"}, {"b": "2"}
    found = services(service("both", two), service("one", one), service("none", None), service("else", one, "e"))
    assert selecting(found, {"a": "1", "b": "2", "c": "3"}) == {"both", "one"}
    assert selecting(found, {"b": "2"}) == {"one"}
    assert selecting(found, {"a": "1"}) == selecting(found, {}) == set()


def test_a_changed_service_selects_by_its_new_selector_alone():
    old, new = service("s", {"app": "old"}), service("s", {"app": "new"})
    found = services(old)
    found.changed(old, new)
    assert (selecting(found, {"app": "old"}), selecting(found, {"app": "new"})) == (set(), {"s"})
    found.changed(new, None)
    assert selecting(found, {"app": "new"}) == set()


class CountedSelector(dict):
    """A selector that counts how often it is compared with a pod's labels."""

    compared = 0

    def items(self):
        CountedSelector.compared += 1
        return super().items()


def test_a_pod_is_compared_with_few_of_the_services_that_share_a_label():
    found = services(*(service(f"s{i}", CountedSelector(app="db", instance=f"db-{i}")) for i in range(500)))
    CountedSelector.compared = 0
    assert selecting(found, {"app": "db", "instance": "db-321"}) == {"s321"}
    assert CountedSelector.compared <= 2


def test_a_selector_of_many_labels_selects():
    many = {f"l{i}": "" for i in range(MAX_COMPARED_LABELS * 2)}
    found = services(service("s", many))
    assert (selecting(found, many), selecting(found, dict(list(many.items())[:-1]))) == ({"s"}, set())


@pytest.mark.parametrize(
    ("owner", "selector", "expected"),
    [
        (None, None, {}),
        (REPLICA_SETS, {"matchLabels": OWN}, {"matchLabels": OWN}),
        (REPLICA_SETS, {"matchLabels": OWN, "matchExpressions": EXPRESSIONS}, {"matchLabels": OWN, "matchExpressions": EXPRESSIONS}),
        (REPLICATION_CONTROLLERS, OWN, {"matchLabels": OWN}),
        (STATEFUL_SETS, {"matchLabels": OWN}, {"matchLabels": OWN}),
        (PODS, {"matchLabels": OWN}, {}),
    ],
)
@pytest.mark.parametrize("of_service", [{}, {"podLabel": "y"}])
def test_default_selector(owner, selector, expected, of_service):
    """Source: TestDefaultSelector"""
    controllers = {
        resource: lambda name, namespace, resource=resource: {"spec": {"selector": selector}} if (resource, name) == (owner, "o") else None
        for resource in (REPLICA_SETS, REPLICATION_CONTROLLERS, STATEFUL_SETS)
    }
    wanted = pod(labels={"podLabel": "y", "tier": "", **OWN})
    if owner:
        wanted["metadata"]["ownerReferences"] = [{**controlled_by(owner, "other"), "controller": False}, controlled_by(owner, "o")]
    labels = of_service | expected.get("matchLabels", {})
    found = DefaultSelector(services(service("s", of_service)), controllers).of(wanted, "d")
    assert found == {**expected, **({"matchLabels": labels} if labels else {})}


async def test_pods_of_an_operator_spread_once_a_service_selects_them(api):
    """Each has a label of its own; without default constraints all go to the large node."""
    async with scheduling(api) as cluster:
        await cluster.add_node("large", "400", "800Gi")
        await cluster.add_node("small", "4")

        async def place(name):
            made = pod(name, cpu="100m", labels={"app": "db", "instance": name})
            made["metadata"]["ownerReferences"] = [controlled_by(DATABASES, "db")]
            await api.client.create(PODS, made)
            return await cluster.on_node(name)

        spec = {"ports": [{"port": 80}], "selector": {"app": "other"}}
        await api.client.create(SERVICES, {"metadata": {"name": "db", "namespace": "d"}, "spec": spec})
        assert [await place(f"a{i}") for i in range(3)] == ["large"] * 3
        await api.client.patch(SERVICES, "db", "d", {"spec": {"selector": {"app": "db"}}})
        assert [await place(f"b{i}") for i in range(3)] == ["small"] * 3


async def test_a_large_selector_does_not_hold_up_the_event_loop(api, monkeypatch):
    in_worker_thread = []

    async def run(function, *args):
        in_worker_thread.append(args[0].key.name)
        return await run_in_worker_thread(function, *args)

    monkeypatch.setattr(scheduling_cycle, "run_in_worker_thread", run)
    values = [f"{number:060}" for number in range(LARGE_CACHED_BYTES // 60)]
    selector = {"matchLabels": OWN, "matchExpressions": [{"key": "not", "operator": "NotIn", "values": values}]}
    async with scheduling(api) as cluster:
        await cluster.add_node("n", "4")
        template = {"metadata": {"labels": OWN}, "spec": pod()["spec"]}
        spec = {"replicas": 0, "selector": selector, "template": template}
        await api.client.create(REPLICA_SETS, {"metadata": {"name": "web", "namespace": "d"}, "spec": spec})
        made = pod("owned", labels=OWN)
        made["metadata"]["ownerReferences"] = [controlled_by(REPLICA_SETS, "web")]
        for each in (made, pod("free", labels=OWN)):
            await api.client.create(PODS, each)
            assert await cluster.on_node(each["metadata"]["name"]) == "n"
    assert in_worker_thread == ["owned"]
