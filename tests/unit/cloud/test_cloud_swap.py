"""`moorings swap cloud`: both clouds serve until the new one does, then nothing is left in the old one."""

from __future__ import annotations

import asyncio
import json
import time
from contextlib import asynccontextmanager, suppress
from dataclasses import replace

import pytest
from tests.support.packages import importable, install

from moorings_cloud.controller.services import FINALIZER
from moorings_cloud.engine.errors import InvalidConfiguration, QuotaExceeded
from moorings_core.client.cloud_view import ADDRESSES, addresses_by_cloud, seen_by
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.events import EventRecorder
from moorings_core.client.resources import BACKEND_SWAPS, CONFIG_MAPS, SERVICES
from moorings_core.config import load_text, with_cloud
from moorings_core.config.cloud_choice import DRAIN, ERROR, IN_USE, LEAVING
from moorings_core.ports.server import ServerContext
from moorings_core.swaps.api import backend_swap_crd
from moorings_core.swaps.cloud import server as cloud_swap
from moorings_core.swaps.cloud.server import ServerClouds
from moorings_core.swaps.cloud.steps import CloudSteps
from moorings_core.swaps.controller import SwapController
from moorings_core.swaps.requests import SwapRefused, create_swap, run_swap, watch_swap
from moorings_testing import config_map, until

from .controlled import addresses, balanced, found, given
from .memory_cloud import MemoryCloud

PACKAGE = """
from moorings_cloud.controller.component import CloudController
from moorings_cloud.controller.context import Timing
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.server import ServerContext
from moorings_core.ports.parameters import Declaration, Parameter

CLOUDS = {}
REGIONAL = Declaration([Parameter("region", "text", "")], located_by=["region"])

class Backend:
    def __init__(self, name):
        self.name = name

    def create(self, context, parameters):
        if "wrong" in parameters:
            raise MooringsError("cloud.parameters.wrong: there is no such parameter")
        name = f"{self.name}-{parameters['tier']}" if "tier" in parameters else self.name
        return CloudController(context.client, lambda cluster: CLOUDS[name], "test", timing=Timing(60, 60, 0.05, 0.05))

north, south = Backend("north"), Backend("south")
"""


@pytest.fixture
async def clouds(api, tmp_path):
    await api.create(*(crd for _, crd in backend_swap_crd.objects()))
    install(tmp_path, "skies", PACKAGE, "[moorings.cloud]\nnorth = skies:north\nsouth = skies:south\n")
    with importable(tmp_path):
        import skies

        skies.CLOUDS |= {"north": MemoryCloud("north"), "south": MemoryCloud("south", "198.19")}
        yield skies.CLOUDS


@asynccontextmanager
async def served(api, text):
    """Run what a server runs for the cloud of a cluster file."""
    context = ServerContext(api.client, load_text(text))
    controller = SwapController(api.client, {"cloud": CloudSteps(context)}, EventRecorder(api.client, "test"))
    task = asyncio.gather(ServerClouds(context, lambda lease, run: run).run(), controller.run(), return_exceptions=True)
    try:
        yield
        assert not task.done(), task.result()
    finally:
        task.cancel()
        with suppress(asyncio.CancelledError):
            await task


async def choose(api, backend, parameters=None, drain=0.3):
    """Swap as the commands of earlier releases do."""
    text = (await read(api))["data"]["cluster.yaml"]
    change = {"metadata": {"annotations": {DRAIN: str(drain)}}, "data": {"cluster.yaml": with_cloud(text, backend, parameters or {})}}
    await api.client.patch(CONFIG_MAPS, "moorings", "kube-system", change)


async def read(api):
    return await api.client.get(CONFIG_MAPS, "moorings", "kube-system")


async def annotations(api):
    return (await read(api))["metadata"].get("annotations") or {}


async def uses(api, backend):
    async def is_done():
        said = await annotations(api)
        return json.loads(said.get(IN_USE, "{}")).get("backend") == backend and LEAVING not in said

    await until(is_done, f"{backend} is the only cloud")


@pytest.mark.slow
async def test_services_have_both_addresses_until_the_new_cloud_serves(api, clouds):
    text = "cloud: {backend: north}"
    await api.create(config_map("moorings", "kube-system", data={"cluster.yaml": text}), balanced(), balanced("two"))
    async with served(api, text):
        old = await given(api)
        await given(api, "two")
        clouds["south"].serves = False
        await choose(api, "south")
        await until(lambda: clouds["south"].count("balancer") == 2)
        await asyncio.sleep(0.5)
        assert await addresses(api) == old, "the old one serves while the new one does not"
        assert clouds["north"].count("balancer") == 2
        clouds["south"].serves = True
        await api.client.patch(SERVICES, "web", "default", {"metadata": {"annotations": {"touched": "x"}}})

        async def has_both():
            return len(await addresses(api)) == 2

        await until(has_both)
        assert old[0] in await addresses(api)
        await api.client.patch(SERVICES, "two", "default", {"metadata": {"annotations": {"touched": "x"}}})
        await uses(api, "south")
        assert clouds["north"].resources == {}, "nothing is left in the old one"
        for name in ("web", "two"):
            [address] = await addresses(api, name)
            assert address.startswith("198.19.")
            assert ADDRESSES not in (await found(api, name))["metadata"]["annotations"]
    async with served(api, text):  # a server that starts again with the file of before
        await api.create(balanced("three"))
        assert (await given(api, "three"))[0].startswith("198.19.")
        assert clouds["north"].resources == {}


async def test_a_swap_that_is_taken_back_leaves_everything_as_it_was(api, clouds):
    def full(verb, name, when):
        if verb == "create" and name.startswith("two"):
            raise QuotaExceeded("1 of 1 balancers")

    clouds["south"].fail = full
    text = "cloud: {backend: north}"
    await api.create(config_map("moorings", "kube-system", data={"cluster.yaml": text}), balanced(), balanced("two"))
    async with served(api, text):
        first = await given(api)
        old = await given(api, "two")
        swap = await create_swap(api.client, {"port": "cloud", "backend": "south", "options": {"drainSeconds": 0}})
        await watch_swap(api.client, swap, until=lambda status: "to serve default/two (" in status.get("waitingFor", ""))
    async with served(api, text):  # another server rolls it back
        await api.client.delete(BACKEND_SWAPS, swap["metadata"]["name"])
        with pytest.raises(SwapRefused, match="swap was rolled back"):
            await watch_swap(api.client, swap)
        assert clouds["south"].resources == {}
        assert await addresses(api, "two") == old
        assert await addresses(api) == first
        assert clouds["north"].count("balancer") == 2


async def test_a_cloud_that_cannot_work_is_refused_and_the_present_one_goes_on(api, clouds):
    text = "cloud: {backend: north}"
    await api.create(config_map("moorings", "kube-system", data={"cluster.yaml": text}))
    async with served(api, text):
        await choose(api, "south", {"wrong": 1})

        async def is_refused():
            return (await annotations(api)).get(ERROR, "").startswith("south: cloud.parameters.wrong")

        await until(is_refused)
        await api.create(balanced())
        assert (await given(api))[0].startswith("198.18.")


async def test_services_of_other_controllers_keep_what_they_have_and_hold_nothing_up(api, clouds):
    text = "cloud: {backend: north}"
    foreign = balanced("foreign", loadBalancerClass="example.org/other", metadata={"finalizers": [FINALIZER]})
    foreign["status"] = {"loadBalancer": {"ingress": [{"ip": "203.0.113.7"}]}}
    await api.create(config_map("moorings", "kube-system", data={"cluster.yaml": text}), balanced(), foreign)
    async with served(api, text):
        await given(api)
        await choose(api, "south")
        await uses(api, "south")
        assert (await found(api, "foreign"))["metadata"]["finalizers"] == [FINALIZER]
        assert await addresses(api, "foreign") == ["203.0.113.7"]


async def test_passwords_are_in_no_annotation(api, clouds):
    """Everybody with the role `view` reads them."""
    text = "cloud: {backend: north, parameters: {peers: [{address: 192.0.2.1, password: tide}]}}"
    await api.create(config_map("moorings", "kube-system", data={"cluster.yaml": "cloud: {backend: north}"}), balanced())
    async with served(api, text):
        await given(api)
        clouds["south"].serves = False
        await choose(api, "south", {"peers": [{"address": "192.0.2.2", "password": "ebb"}]})

        async def leaves():
            return (await annotations(api)).get(LEAVING)

        assert json.loads(await until(leaves)) == [{"backend": "north", "parameters": {"peers": [{"address": "192.0.2.1"}]}}]
        assert json.loads((await annotations(api))[IN_USE]) == {"backend": "south", "parameters": {"peers": [{"address": "192.0.2.2"}]}}


@pytest.mark.slow
async def test_metal_takes_part_both_ways(api, clouds, monkeypatch):
    monkeypatch.setattr(cloud_swap, "LINGER_SECONDS", 0.0)
    pools = {"pools": ["192.0.2.10-192.0.2.20"]}
    text = with_cloud("", "metal", pools)
    await api.create(config_map("moorings", "kube-system", data={"cluster.yaml": text}), balanced())
    async with served(api, text):
        assert await given(api) == ["192.0.2.10"]
        await choose(api, "south")
        await uses(api, "south")
        [address] = await addresses(api)
        assert address.startswith("198.19.")
        clouds["south"].fail = lambda verb, name, when: verb == "delete" and time.sleep(0.2)
        await choose(api, "metal", pools)
        await uses(api, "metal")
        assert await addresses(api) == ["192.0.2.10"]
        assert clouds["south"].resources == {}
        assert not (await found(api))["metadata"].get("finalizers"), "metal has none, so nobody would remove it"
        await choose(api, "none")
        await uses(api, "none")
        assert await addresses(api) == []


def test_an_annotation_brings_no_address_into_a_status():
    """Who may write annotations may not write statuses."""
    entry = {"ip": "192.0.2.1", "ipMode": "VIP"}
    service = {
        "metadata": {"name": "web", "annotations": {ADDRESSES: json.dumps({"north": [{"ip": "203.0.113.9", "ipMode": "VIP"}, entry]})}},
        "spec": {"type": "LoadBalancer"},
        "status": {"loadBalancer": {"ingress": [entry]}},
    }
    assert addresses_by_cloud(service) == {"north": [entry]}
    assert seen_by(service, "south", leaving=False)["status"]["loadBalancer"] == {}
    assert seen_by(service, "south", leaving=True)["spec"] == {"type": "ClusterIP"}
    for odd in ("[1]", "{", '{"north": 5}', '"x"'):
        service["metadata"]["annotations"][ADDRESSES] = odd
        assert addresses_by_cloud(service) == {}


@pytest.mark.slow
async def test_a_service_that_has_moved_is_left_alone_while_others_are_still_moving(api, clouds):
    """Both clouds know the finalizer: the old one takes it away once, and not each time that the new one puts it back."""
    full = [True]

    def fail(verb, name, when):
        if full and verb == "delete" and when == "before" and name.startswith("two"):
            raise QuotaExceeded("1 of 1 balancers")

    clouds["north"].fail = fail
    text = "cloud: {backend: north}"
    await api.create(config_map("moorings", "kube-system", data={"cluster.yaml": text}), balanced(), balanced("two"))
    async with served(api, text):
        await given(api)
        await given(api, "two")
        await choose(api, "south")
        await until(lambda: clouds["north"].count("balancer") == 1, "web has moved")

        async def has_finalizer():
            return (await found(api))["metadata"].get("finalizers")

        await until(has_finalizer, "the new cloud keeps it")
        await asyncio.sleep(0.1)
        before = (await found(api))["metadata"]["resourceVersion"]
        await asyncio.sleep(0.2)
        after = await found(api)
        assert after["metadata"]["resourceVersion"] == before
        assert after["metadata"]["finalizers"] == [FINALIZER]
        full.clear()
        await api.client.patch(SERVICES, "two", "default", {"metadata": {"annotations": {"touched": "x"}}})
        await uses(api, "south")
        assert clouds["north"].resources == {}


async def test_a_cloud_that_denies_access_is_refused_before_anything_changes(api, clouds, monkeypatch):
    def deny():
        raise QuotaExceeded("no reads left")

    monkeypatch.setattr(clouds["south"], "read_facts", deny)
    text = "cloud: {backend: north}"
    await api.create(config_map("moorings", "kube-system", data={"cluster.yaml": text}))
    async with served(api, text):
        with pytest.raises(SwapRefused, match="no reads left; nothing was changed"):
            await run_swap(api.client, {"port": "cloud", "backend": "south"})
        assert IN_USE not in await annotations(api)


async def test_other_parameters_take_effect_and_start_from_the_servers_own_file(api, clouds):
    await api.create(config_map("moorings", "kube-system", data={"cluster.yaml": "cloud: {backend: none}"}), balanced())
    async with served(api, with_cloud("", "metal", {"pools": ["192.0.2.10/32"]})):
        await given(api)
        await api.create(balanced("two"))
        await run_swap(api.client, {"port": "cloud", "parameters": {"pools": ["192.0.2.10/31"]}})
        assert (await given(api), await given(api, "two")) == (["192.0.2.10"], ["192.0.2.11"])


async def test_the_region_changes_only_while_no_load_balancer_would_be_left_behind(api, clouds, tmp_path):
    directory = tmp_path / "declared"
    directory.mkdir()
    install(directory, "regions", "", "[moorings.cloud.parameters]\nnorth = skies:REGIONAL\n")
    text = with_cloud("", "north", {"region": "typo"})
    await api.create(config_map("moorings", "kube-system", data={"cluster.yaml": text}))
    with importable(directory):
        async with served(api, text):
            await run_swap(api.client, {"port": "cloud", "parameters": {"region": "one"}})
            await api.create(balanced())
            await given(api)
            with pytest.raises(SwapRefused, match="default/web would be left behind in one"):
                await run_swap(api.client, {"port": "cloud", "parameters": {"region": "two"}})


async def test_an_edit_of_the_stored_file_keeps_the_passwords_in_the_secret(api, clouds):
    text = "cloud: {backend: north}"
    key = "cloud.parameters.peers.192.0.2.1.password"
    peers = [{"address": "192.0.2.1"}]
    await api.create(config_map("moorings", "kube-system", data={"cluster.yaml": text}))
    async with served(api, text):
        await run_swap(api.client, {"port": "cloud", "parameters": {"peers": [peers[0] | {"password": "hush"}]}})
        await choose(api, "north", {"peers": peers, "zone": "b"})

        async def have_both_completed():
            return [swap.get("status", {}).get("phase") for swap in (await api.client.list(BACKEND_SWAPS)).items] == ["Completed"] * 2

        await until(have_both_completed)
        assert (await read_passwords(api.client))[key] == "hush"


class Tiered(MemoryCloud):
    """The same resources under the parameter `tier`, for which balancers are replaced. "none" is a tier that no balancer can have."""

    def __init__(self, base, tier):
        self.__dict__ = base.__dict__ | {"tier": tier}

    def load_balancer(self, service, view):
        if self.tier == "none":
            raise InvalidConfiguration("there is no such tier")
        return [replace(each, spec={**each.spec, "tier": self.tier}) for each in super().load_balancer(service, view)]


@pytest.mark.slow
async def test_a_cloud_is_asked_what_other_parameters_do_to_its_load_balancers(api, clouds):
    north = clouds["north"]
    clouds |= {f"north-{tier}": Tiered(north, tier) for tier in ("basic", "premium", "none")}
    text = "cloud: {backend: north, parameters: {tier: basic}}"
    await api.create(config_map("moorings", "kube-system", data={"cluster.yaml": text}), balanced())
    async with served(api, text):
        (old,) = await given(api)
        with pytest.raises(SwapRefused, match=r"default/web: there is no such tier.*nothing was changed"):
            await run_swap(api.client, {"port": "cloud", "parameters": {"tier": "none"}})
        assert not (await run_swap(api.client, {"port": "cloud", "parameters": {"other": 1}}))["losses"]
        (loss,) = (await run_swap(api.client, {"port": "cloud", "parameters": {"tier": "premium"}}))["losses"]
        assert [(name["name"], name["detail"]) for name in loss["objects"]] == [("web", old)]
        assert [each.spec["tier"] for each in north.resources.values() if each.type == "balancer"] == ["premium"]
