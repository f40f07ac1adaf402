"""Eviction by the NoExecute taints of devices, and the status of DeviceTaintRules."""

import pytest

from moorings_core.client.resources import DEVICE_TAINT_RULES, PODS, RESOURCE_SLICES
from moorings_core.kubernetes.controllers.devices import DeviceTaintEvictionController
from tests.support.device_claims import DRIVER, allocated_claim, claiming_pod, device_object, resource_slice

from .stepped import Stepped

TAINT = {"key": "example.org/broken", "value": "yes", "effect": "NoExecute"}
EXISTS = {"key": TAINT["key"], "operator": "Exists", "effect": "NoExecute"}
TAINTED = [{"name": "gpu-0", "taints": [TAINT]}, {"name": "gpu-1"}]


@pytest.fixture
def world(api):
    return Stepped(api, DeviceTaintEvictionController())


def rule(selector, **taint):
    return device_object("DeviceTaintRule", "rule", {"taint": TAINT | taint} | ({} if selector is None else {"deviceSelector": selector}))


async def run(api, name, device="gpu-0", *tolerations):
    made = await api.create(claiming_pod(name, name))
    await api.create(allocated_claim(name, made, devices={"gpu": device}, tolerations=list(tolerations)))


async def evicted(api):
    return {pod["metadata"]["name"] for pod in (await api.client.list(PODS)).items if "deletionTimestamp" in pod["metadata"]}


async def condition(api):
    (found,) = (await api.client.get(DEVICE_TAINT_RULES, "rule"))["status"]["conditions"]
    return found["status"], found["reason"], found["message"]


async def test_a_taint_in_a_slice_evicts_the_pods_that_do_not_tolerate_it(api, world):
    await run(api, "hit")
    await run(api, "beside", "gpu-1")
    await run(api, "tolerant", "gpu-0", EXISTS | {"tolerationSeconds": 0}, EXISTS)
    await run(api, "other-value", "gpu-0", EXISTS | {"operator": "Equal", "value": "no"})
    await run(api, "no-effect", "gpu-0", {"operator": "Exists"})
    await world.settle()
    await api.create(resource_slice("s", TAINTED))
    await world.settle()
    assert await evicted(api) == {"hit", "other-value", "no-effect"}
    (found,) = [c for c in (await api.client.get(PODS, "hit", "d"))["status"]["conditions"] if c["type"] == "DisruptionTarget"]
    assert found["reason"] == "DeletionByDeviceTaintManager"


async def test_only_the_newest_generation_of_a_pool_counts(api, world):
    await api.create(resource_slice("old", TAINTED), resource_slice("new", [{"name": "gpu-0"}], generation=2))
    await run(api, "web")
    await world.settle()
    assert not await evicted(api)
    await api.client.delete(RESOURCE_SLICES, "new")
    await world.settle()
    assert await evicted(api) == {"web"}


@pytest.mark.parametrize(
    ("selector", "hit"),
    [(None, ""), ({}, "ab"), ({"driver": DRIVER}, "ab"), ({"driver": "other"}, ""), ({"pool": "n", "device": "gpu-1"}, "b")],
)
async def test_a_rule_evicts_from_the_devices_that_it_selects(api, world, selector, hit):
    await run(api, "a")
    await run(api, "b", "gpu-1")
    await world.settle()
    await api.create(rule(selector))
    await world.settle()
    assert await evicted(api) == set(hit)


async def test_a_toleration_ends_and_the_rule_reports_the_progress(api, world):
    await api.create(rule({}))
    await world.settle()
    assert await condition(api) == ("False", "NotStarted", "")
    await run(api, "web", "gpu-0", EXISTS | {"tolerationSeconds": 60})
    await world.settle(after=50)
    assert not await evicted(api)
    assert await condition(api) == ("True", "PodsPendingEviction", "1 pod needs to be evicted in 1 namespace.")
    await world.settle(after=11)
    assert await evicted(api) == {"web"}
    assert await condition(api) == ("False", "Completed", "1 pod evicted since starting the controller.")


async def test_removing_the_taint_cancels_the_eviction(api, world):
    await api.create(rule({}))
    await run(api, "web", "gpu-0", EXISTS | {"tolerationSeconds": 60})
    await world.settle()
    await api.client.delete(DEVICE_TAINT_RULES, "rule")
    await world.settle()
    assert world.recorder.told == [("Normal", "DeviceTaintManagerEviction", "Cancelling deletion")]
    await world.settle(after=100)
    assert not await evicted(api)


async def test_a_rule_without_effect_is_a_dry_run_and_tolerations_count_from_the_change_of_the_effect(api, world):
    await api.create(resource_slice("s", [{"name": "gpu-0"}, {"name": "gpu-1"}]))
    await run(api, "web", "gpu-0", EXISTS | {"tolerationSeconds": 60})
    await api.create(rule({"driver": DRIVER}, effect="None", timeAdded="2020-01-01T00:00:00Z"))
    await world.settle()
    _, reason, message = await condition(api)
    assert reason == "NoEffect"
    assert message.startswith("2 published devices selected. 1 allocated device selected. 1 pod would be evicted in 1 namespace if")
    await api.client.patch(DEVICE_TAINT_RULES, "rule", "", {"spec": {"taint": {"effect": "NoExecute"}}})
    await world.settle()
    assert not await evicted(api) and (await condition(api))[1] == "PodsPendingEviction"
    await world.settle(after=61)
    assert await evicted(api) == {"web"}
