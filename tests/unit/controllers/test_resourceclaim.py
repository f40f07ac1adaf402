"""The ResourceClaim controller."""

import pytest

from moorings_core.client.resources import PODS, RESOURCE_CLAIMS
from moorings_core.kubernetes.controllers.devices import DeviceTaintEvictionController, ResourceClaimController
from moorings_testing import pod
from tests.support.device_claims import FINALIZER, allocated_claim, allocation, claim_spec, claiming_pod, consumer, device_object

from .stepped import Stepped

TEMPLATE = device_object("ResourceClaimTemplate", "one", {"metadata": {"labels": {"a": "b"}}, "spec": claim_spec()}, "d")


@pytest.fixture
def world(api):
    return Stepped(api, ResourceClaimController())


async def claims(api):
    return (await api.client.list(RESOURCE_CLAIMS, "d")).items


async def statuses(api, name):
    return (await api.client.get(PODS, name, "d"))["status"].get("resourceClaimStatuses")


async def finish(api, name):
    await api.client.patch(PODS, name, "d", {"status": {"phase": "Succeeded"}}, subresource="status")


@pytest.mark.parametrize("name", ["web", "w" * 45 + "." + "e" * 200, "a." * 100 + "b"])
async def test_a_pod_gets_a_claim_of_its_template_once_that_exists(api, world, name):
    made = await api.create(claiming_pod(name, template="one", node=""))
    await world.settle()
    assert world.recorder.told == [
        ("Warning", "FailedResourceClaimCreation", 'PodResourceClaim gpu: resource claim template "one" not found')
    ]
    await api.create(TEMPLATE)
    await world.settle()
    (metadata,) = [claim["metadata"] for claim in await claims(api)]
    assert await statuses(api, name) == [{"name": "gpu", "resourceClaimName": metadata["name"]}]
    assert metadata["labels"] == {"a": "b"} and metadata["annotations"] == {"resource.kubernetes.io/pod-claim-name": "gpu"}
    assert metadata["ownerReferences"][0]["uid"] == made["metadata"]["uid"] and len(metadata["name"]) <= 63


async def test_a_claim_that_was_made_before_a_crash_is_found_again(api, world):
    await api.create(TEMPLATE, claiming_pod("web", template="one", node=""))
    for resource in world.caches:
        await world.deliver(resource)
    await world.loop.apply(world.loop.plan())
    assert len(await claims(api)) == 1 and not await statuses(api, "web")
    await Stepped(api, ResourceClaimController()).settle()
    assert [claim["metadata"]["name"] for claim in await claims(api)] == [(await statuses(api, "web"))[0]["resourceClaimName"]]


async def test_a_deleted_claim_is_generated_again(api, world):
    await api.create(TEMPLATE, claiming_pod("web", template="one", node=""))
    await world.settle()
    (first,) = await claims(api)
    await api.client.delete(RESOURCE_CLAIMS, first["metadata"]["name"], "d")
    await world.settle()
    (second,) = await claims(api)
    assert (await statuses(api, "web"))[0]["resourceClaimName"] == second["metadata"]["name"] != first["metadata"]["name"]


async def test_a_generated_claim_is_deallocated_and_deleted_when_its_pod_has_ended(api, world):
    made = await api.create(TEMPLATE, claiming_pod("job", template="one"))
    await world.settle()
    name = (await claims(api))[0]["metadata"]["name"]
    await api.client.patch(RESOURCE_CLAIMS, name, "d", {"metadata": {"finalizers": [FINALIZER]}})
    await world.settle()
    assert (await claims(api))[0]["metadata"]["finalizers"] == [FINALIZER], "the scheduler allocates after it has added the finalizer"
    await api.client.patch(RESOURCE_CLAIMS, name, "d", {"status": allocation({"gpu": "gpu-0"})}, subresource="status")
    await world.settle()
    assert (await claims(api))[0]["status"]["reservedFor"] == [consumer(made)]
    await finish(api, "job")
    await world.settle()
    assert not await claims(api)


@pytest.mark.parametrize("finalizers", [[FINALIZER], []])
async def test_a_shared_claim_is_deallocated_after_its_last_pod_if_the_scheduler_has_allocated_it(api, world, finalizers):
    first, second = [await api.create(claiming_pod(name, "shared")) for name in ("first", "second")]
    await api.create(claiming_pod("unbound", "shared", node=""), allocated_claim("shared", first, finalizers=finalizers))
    await world.settle()
    assert (await claims(api))[0]["status"]["reservedFor"] == [consumer(first), consumer(second)]
    await finish(api, "first")
    await api.client.delete(PODS, "second", "d")
    await world.settle()
    assert (await claims(api))[0]["status"]["reservedFor"] == [consumer(second)], "a terminating pod still runs"
    await api.client.delete(PODS, "second", "d", grace=0)
    await world.settle()
    (claim,) = await claims(api)
    assert list(claim["status"]) == ([] if finalizers else ["allocation"]) and not claim["metadata"].get("finalizers")


async def test_a_reservation_stays_for_a_pod_that_the_cache_has_not_seen_and_for_other_consumers(api, world):
    made = await api.create(claiming_pod("new", "shared"))
    other, gone = {"apiGroup": "example.org", "resource": "pods", "name": "x", "uid": "1"}, {**consumer(made), "uid": "2"}
    claim = allocated_claim("shared", made)
    claim["status"]["reservedFor"] += [other, gone]
    await api.create(claim)
    await world.settle(stale=[PODS])
    assert (await claims(api))[0]["status"]["reservedFor"] == [consumer(made), other]


async def test_a_deleted_claim_stays_while_it_is_reserved(api, world):
    await api.create(allocated_claim("idle"), allocated_claim("used", await api.create(claiming_pod("web", "used"))))
    for name in ("idle", "used"):
        await api.client.delete(RESOURCE_CLAIMS, name, "d")
    await world.settle()
    assert [claim["metadata"]["name"] for claim in await claims(api)] == ["used"]
    await finish(api, "web")
    await world.settle()
    assert not await claims(api)


@pytest.mark.parametrize("controller", [ResourceClaimController, DeviceTaintEvictionController])
async def test_pods_without_claims_and_statuses_of_running_pods_cause_no_work(api, controller):
    world = Stepped(api, controller())
    await api.create(allocated_claim("shared", await api.create(claiming_pod("web", "shared"))))
    await world.settle()
    world.keys.clear()
    await api.create(pod("plain", "d", node="n"))
    await api.client.patch(PODS, "web", "d", {"status": {"phase": "Running"}}, subresource="status")
    await world.settle()
    await api.client.delete(PODS, "plain", "d", grace=0)
    await world.settle()
    assert not world.keys
