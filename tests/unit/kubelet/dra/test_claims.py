"""Claims on a node: registration, prepare and unprepare, the checkpoint, health, the slices of a gone driver."""

import asyncio
import json
import subprocess
import sys

import pytest
from tests.support.device_claims import DRIVER, allocated_claim, claiming_pod, resource_slice

from moorings_core.base.protos import dra_pb2 as dra
from moorings_core.client.resources import RESOURCE_CLAIMS, RESOURCE_SLICES
from moorings_core.kubernetes.kubelet.dra import drivers
from moorings_core.kubernetes.kubelet.dra.plugin import DraError
from moorings_testing import pod, until

A, B = "example.org/gpu=a", "example.org/gpu=b"
DEVICES = {"a": "a", "b": "b"}


async def sharing(api, *names):
    pods = [await api.create(claiming_pod(name, "shared")) for name in names]
    await api.create(allocated_claim("shared", *pods, devices=DEVICES))
    return pods


def prepare(node, made, new_sandbox=True):
    return node.devices.prepare(made, new_sandbox=new_sandbox)


def unprepare(node, made):
    return node.devices.unprepare(made["metadata"]["uid"], made)


def status(node, made, phase="Running", before=None):
    return node.devices.with_devices(made, {"phase": phase, "containerStatuses": [{"name": "main"}]}, before or {"phase": "Running"})


@pytest.mark.parametrize("service", ["v1.DRAPlugin", "v1beta1.DRAPlugin"])
async def test_a_shared_claim_is_prepared_for_its_first_pod_and_unprepared_after_its_last(api, node, service):
    driver, pods = await node.driver(service), await sharing(api, "one", "two", "three")
    assert await asyncio.gather(*(prepare(node, each) for each in pods)) == [{"main": (A, B)}] * 3
    await unprepare(node, pods[0])
    assert driver.calls == [("prepare", "shared")]
    await asyncio.gather(*(unprepare(node, each) for each in pods))
    assert driver.calls[1:] == [("unprepare", "shared")] and not list((node.root / "dra").iterdir())


async def test_containers_get_the_devices_of_their_requests_and_extended_resources(api, node):
    await node.driver()
    given = claiming_pod("web", "shared")
    asks = {"one": {"claims": [{"name": "gpu", "request": "b"}]}, "none": {}, "extended": {"limits": {"example.org/gpu": "1"}}}
    given["spec"]["containers"] += [{"name": name, "image": "i", "resources": resources} for name, resources in asks.items()]
    mapping = {"containerName": "extended", "resourceName": "example.org/gpu", "requestName": "a"}
    made = await api.create(given | {"status": {"extendedResourceClaimStatus": {"resourceClaimName": "own", "requestMappings": [mapping]}}})
    own = allocated_claim("own", made, devices=DEVICES)
    own["metadata"]["ownerReferences"] = [
        {"apiVersion": "v1", "kind": "Pod", "name": "web", "uid": made["metadata"]["uid"], "controller": True}
    ]
    await api.create(own, allocated_claim("shared", made, devices=DEVICES))
    assert await prepare(node, made) == {"main": (A, B), "one": (B,), "none": (), "extended": (A,)}


async def test_a_pod_waits_with_an_event_for_all_that_is_missing(api, node):
    made, other = [await api.create(claiming_pod(name, "shared")) for name in ("web", "other")]
    assert await prepare(node, await api.create(claiming_pod("new", template="t"))) > 0
    await prepare(node, made)
    await api.create(allocated_claim("shared", made))
    await prepare(node, other)
    await prepare(node, made)
    said = (
        "for gpu is not created yet",
        "fetch ResourceClaim shared",
        "not reserved for the pod",
        f"DRA driver {DRIVER} is not registered",
    )
    assert all(reason == "FailedPrepareDynamicResources" and part in text for part, (reason, text) in zip(said, node.events, strict=True))
    assert not node.devices.pods(), "no driver was called: the pod can be deleted without one"
    await node.driver()
    assert made["metadata"]["uid"] in node.changed


@pytest.mark.parametrize(("error", "said"), [("it is on fire", "it is on fire"), (None, "skipped")])
async def test_a_claim_whose_preparation_failed_is_unprepared_until_that_succeeds(api, node, error, said):
    driver, (made,) = await node.driver(), await sharing(api, "web")
    driver.errors["shared"] = error
    assert await prepare(node, made) < await prepare(node, made, new_sandbox=False)
    with pytest.raises(DraError, match=said):
        await unprepare(node, made)
    assert [reason for reason, text in node.events if said in text][1:] == [
        "FailedPrepareDynamicResources",
        "FailedUnprepareDynamicResources",
    ]
    assert status(node, made, "Failed")["phase"] == "Running", "a final phase would deallocate the claim"
    driver.errors.clear()
    await unprepare(node, made)
    assert status(node, made, "Failed")["phase"] == "Failed"


async def test_a_new_claim_waits_until_an_old_one_of_its_name_is_unprepared(api, node):
    driver, (old,) = await node.driver(), await sharing(api, "old")
    await prepare(node, old)
    await api.client.patch(RESOURCE_CLAIMS, "shared", "d", {"metadata": {"finalizers": None}})
    await api.client.delete(RESOURCE_CLAIMS, "shared", "d")
    (new,) = await sharing(api, "new")
    assert await prepare(node, new) > 0 and "old ResourceClaim with same name shared" in node.events[0][1]
    await node.devices.unprepare(old["metadata"]["uid"])
    assert await prepare(node, new) == {"main": (A, B)}
    assert [call for call, _ in driver.calls] == ["prepare", "unprepare", "prepare"]


async def test_after_a_restart_containers_start_from_the_checkpoint_and_sandboxes_ask_the_driver(api, node):
    driver, (kept, gone) = await node.driver(), await sharing(api, "kept", "gone")
    for made in (kept, gone):
        await prepare(node, made)
    await driver.server.stop(None)
    await node.start()
    await until(lambda: len(node.devices.pods()) == 2, "the checkpoint is read")
    assert await prepare(node, kept, new_sandbox=False) == {"main": (A, B)}
    driver = await node.driver()
    await prepare(node, kept)
    await unprepare(node, kept)
    assert driver.calls == [("prepare", "shared")]
    await node.devices.unprepare(gone["metadata"]["uid"])
    assert driver.calls[1:] == [("unprepare", "shared")]


@pytest.mark.parametrize(("text", "said"), [(json.dumps({"format": 2}), "has the dra format '2'"), ('{"format": 1, "ui', "is damaged")])
async def test_a_checkpoint_that_cannot_be_read_is_left_alone_and_stops_only_pods_with_claims(api, node, text, said):
    (node.root / "dra").mkdir()
    (node.root / "dra" / "x.json").write_text(text)
    await node.start()
    assert await prepare(node, *await sharing(api, "web")) > 0 and said in node.events[0][1]
    plain = await api.create(pod("plain", "d"))
    await unprepare(node, plain)
    assert await prepare(node, plain) == {} and (node.root / "dra" / "x.json").read_text() == text


async def test_a_driver_without_a_known_service_is_refused_with_the_reason(node):
    answer = (await node.driver("v1alpha3.Node")).registered.result()
    assert not answer.plugin_registered and "needs v1.DRAPlugin or v1beta1.DRAPlugin" in answer.error


async def test_the_slices_of_a_driver_are_deleted_when_its_last_instance_is_gone(api, node, monkeypatch):
    async def has_only(*names):
        return {each["metadata"]["name"] for each in (await api.client.list(RESOURCE_SLICES)).items} == set(names)

    monkeypatch.setattr(drivers, "WIPE_SECONDS", 0)
    await api.create(resource_slice("never-came", [], driver="other.example.org"), resource_slice("elsewhere", [], node="m"))
    await node.start()
    await until(lambda: has_only("elsewhere"), "the slices of a driver that does not register are deleted")
    old, new = await node.driver(socket="old"), await node.driver(socket="new")
    await api.create(resource_slice("own", []))
    await old.server.stop(None)
    await until(lambda: len(node.watcher._others) == 1, "the old instance is gone")
    assert await prepare(node, *await sharing(api, "web")) == {"main": (A, B)} and await has_only("own", "elsewhere")
    await new.server.stop(None)
    await until(lambda: has_only("elsewhere"), "the slices are deleted")


async def test_a_registered_driver_that_does_not_listen_loses_its_slices(api, node, monkeypatch):
    async def is_wiped():
        return not (await api.client.list(RESOURCE_SLICES)).items

    monkeypatch.setattr(drivers, "WIPE_SECONDS", 0)
    await api.create(resource_slice("own", []))
    plugin = node.devices.register(DRIVER, node.root / "none.sock", ["v1.DRAPlugin"])
    await until(is_wiped, "the slices are deleted")
    assert await prepare(node, *await sharing(api, "web")) > 0 and "UNAVAILABLE" in node.events[0][1]
    await plugin.close()


@pytest.mark.slow
@pytest.mark.parametrize("service", ["v1.DRAResourceHealth", "v1alpha1.DRAResourceHealth"])
async def test_the_health_of_devices_is_in_the_status_until_it_expires(api, node, service):
    def resources(found=None):
        (entry,) = (found or status(node, made))["containerStatuses"][0]["allocatedResourcesStatus"]
        return entry["name"] == "claim:gpu" and entry["resources"]

    driver, (made,) = await node.driver("v1.DRAPlugin", service), await sharing(api, "web")
    await prepare(node, made)
    driver.report("b", dra.HEALTHY, health_check_timeout_seconds=1)
    driver.report("a", dra.UNHEALTHY, message="é" * 600)
    broken = {"resourceID": A, "health": "Unhealthy", "message": "é" * 510 + "..."}
    await until(lambda: len(node.changed) == 2, "the pod is synced for each report")
    assert resources() == [broken, {"resourceID": B, "health": "Healthy"}]
    await until(lambda: len(node.changed) == 3, "the pod is synced at the expiry")
    assert resources(last := status(node, made)) == [broken, {"resourceID": B, "health": "Unknown"}]
    await unprepare(node, made)
    assert resources(status(node, made, "Failed", last))[0] == broken


@pytest.mark.slow
def test_the_agent_imports_nothing_of_dra_by_itself():
    code = "import sys, moorings_core.processes.agent.main; print([name for name in sys.modules if name.endswith(('.dra', 'dra_pb2'))])"
    assert subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout == "[]\n"
