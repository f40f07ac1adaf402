"""The clouds' components on a node."""

from __future__ import annotations

import asyncio
import json
import sys
from contextlib import aclosing, asynccontextmanager, suppress

import pytest
from tests.support.packages import importable, install

from moorings_core.client.cloud_view import ADDRESSES, ingress_of
from moorings_core.client.resources import CONFIG_MAPS, SERVICES
from moorings_core.config.cloud_choice import IN_USE, LEAVING, read_choice
from moorings_core.kubernetes.api.config_passwords import secret_of
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_core.swaps.cloud import node_view
from moorings_core.swaps.cloud.node import NodeClouds
from moorings_core.swaps.cloud.node_view import NodeCloudView
from moorings_testing import config_map, in_memory_api, until

PACKAGE = """
import asyncio

SEEN = []

class Component:
    async def run(self):
        await asyncio.Event().wait()

def create(context, parameters):
    SEEN.append(parameters)
    return Component()
"""


async def test_a_cloud_that_was_swapped_in_has_its_passwords_which_the_configmap_has_not(tmp_path):
    install(tmp_path, "fences", PACKAGE, "[moorings.cloud]\nfence = fences\n")
    chosen = {"backend": "fence", "parameters": {"peers": [{"address": "192.0.2.1"}]}}
    config = config_map("moorings", "kube-system", data={"cluster.yaml": json.dumps({"cloud": chosen})})
    config["metadata"]["annotations"] = {IN_USE: json.dumps(chosen)}
    async with in_memory_api() as api:
        await api.create(config, secret_of({"cloud.parameters.peers.192.0.2.1.password": "tide"}))
        with importable(tmp_path):
            import fences

            running = asyncio.create_task(NodeClouds(NodeContext("n1", (), api.client, ClusterConfig(), tmp_path, tmp_path)).run())
            found = await until(lambda: [each for each in fences.SEEN if each], "the component of the node is made")
            running.cancel()
            with suppress(asyncio.CancelledError):
                await running
    assert found == [{"peers": [{"address": "192.0.2.1", "password": "tide"}]}]


WATCHING_PACKAGE = """
from moorings_core.client.informer import Informer
from moorings_core.client.resources import SERVICES

STARTED = {"old": [], "new": []}

def creator(name):
    def create(context, parameters):
        STARTED[name].append(Informer(context.client, SERVICES))
        STARTED[name][-1].view = context.client
        return STARTED[name][-1]
    return create
"""
ADDRESS = {"ip": "192.0.2.7", "ipMode": "VIP"}


class TwoClouds:
    """A node with the clouds `old` and `new`, whose components only watch Services."""

    def __init__(self, client, started):
        self.client = client
        self.started = started

    async def choose(self, in_use, leaving):
        annotations = {IN_USE: json.dumps({"backend": in_use}), LEAVING: json.dumps([{"backend": leaving}])}
        await self.client.patch(CONFIG_MAPS, "moorings", "kube-system", {"metadata": {"annotations": annotations}})
        await until(lambda: self.started[in_use] and self.started[leaving], "both components run")

    async def serve(self, marked_for=None):
        spec = {"type": "LoadBalancer", "ports": [{"port": 80}]}
        await self.client.create(SERVICES, {"metadata": {"name": "shop", "namespace": "default"}, "spec": spec})
        marks = {ADDRESSES: json.dumps({marked_for: [ADDRESS]})} if marked_for else {}
        patch = {"metadata": {"annotations": marks | {"served": "yes"}}, "status": {"loadBalancer": {"ingress": [ADDRESS]}}}
        await self.client.patch(SERVICES, "shop", "default", patch, subresource="status")

    async def unmark(self):
        await self.client.patch(SERVICES, "shop", "default", {"metadata": {"annotations": {ADDRESSES: None}}})

    def addresses(self, cloud):
        return ingress_of(self.started[cloud][-1].get("shop", "default") or {})

    async def settle(self):
        version = (await self.client.get(SERVICES, "shop", "default"))["metadata"]["resourceVersion"]

        def has_arrived(informers):
            service = informers[-1].get("shop", "default")
            return service and service["metadata"]["resourceVersion"] == version

        await until(lambda: all(map(has_arrived, self.started.values())), "both components have seen the Service")


@asynccontextmanager
async def two_clouds(folder, leaving=None):
    """`old` is in use, unless it is being left already when the agent starts."""
    install(folder, "watchers", WATCHING_PACKAGE, "")
    for name in ("old", "new"):
        source = f"from watchers import creator\ncreate = creator({name!r})\n"
        install(folder, f"{name}_cloud", source, f"[moorings.cloud]\n{name} = {name}_cloud\n")
    config = config_map("moorings", "kube-system", data={"cluster.yaml": "{}"})
    config["metadata"]["annotations"] = {IN_USE: json.dumps({"backend": "old"})}
    if leaving:
        config["metadata"]["annotations"] = {IN_USE: json.dumps({"backend": "new"}), LEAVING: json.dumps([{"backend": leaving}])}
    async with in_memory_api() as api:
        await api.create(config)
        with importable(folder):
            import watchers

            running = asyncio.create_task(NodeClouds(NodeContext("n1", (), api.client, ClusterConfig(), folder, folder)).run())
            try:
                await until(lambda: watchers.STARTED["old"], "the first component runs")
                yield TwoClouds(api.client, watchers.STARTED)
            finally:
                running.cancel()
                await asyncio.gather(running, return_exceptions=True)
                for module in ("watchers", "old_cloud", "new_cloud"):
                    sys.modules.pop(module, None)


async def test_the_cloud_that_is_left_does_not_take_its_successors_address_when_the_marks_go(tmp_path):
    async with two_clouds(tmp_path) as node:
        await node.choose("new", leaving="old")
        await node.serve(marked_for="new")
        await node.unmark()
        await node.settle()
        assert node.addresses("new") == [ADDRESS]
        assert node.addresses("old") == []


async def test_the_cloud_that_is_left_keeps_its_component_and_its_addresses(tmp_path):
    async with two_clouds(tmp_path) as node:
        await node.serve(marked_for="old")
        await node.choose("new", leaving="old")
        await node.settle()
        assert node.addresses("old") == [ADDRESS]
        assert len(node.started["old"]) == 1


async def test_a_cloud_that_comes_back_sees_addresses_without_a_mark(tmp_path):
    async with two_clouds(tmp_path, leaving="old") as node:
        await node.serve()
        await until(lambda: node.started["new"], "both components run")
        await node.settle()
        assert node.addresses("old") == []
        await node.choose("old", leaving="new")
        await until(lambda: node.addresses("old") == [ADDRESS], "the cloud in use has the address")


async def test_a_service_that_came_and_went_during_a_swap_does_not_restart_the_cloud_that_comes_back(tmp_path):
    async with two_clouds(tmp_path) as node:
        await node.choose("new", leaving="old")
        await node.serve()
        await node.settle()
        await node.client.delete(SERVICES, "shop", "default")
        await until(lambda: node.started["old"][-1].get("shop", "default") is None, "the component has seen the deletion")
        await node.choose("old", leaving="new")
        await until(lambda: not node.started["new"][-1].view.is_in_use, "the node has taken the swap back")
        await node.serve()
        await node.settle()
        assert node.addresses("old") == [ADDRESS]
        assert len(node.started["old"]) == 1


async def listed(view):
    return (await view.list(SERVICES)).items[0]


async def watched(view):
    since = (await view.get(CONFIG_MAPS, "moorings", "kube-system"))["metadata"]["resourceVersion"]
    async with aclosing(view.watch(SERVICES, since=since)) as events:
        async for event in events:
            if event.object["metadata"].get("annotations", {}).get("served"):
                return event.object


@pytest.mark.parametrize("read", [listed, watched])
async def test_a_node_that_missed_a_whole_swap_does_not_take_the_new_clouds_address(read, monkeypatch):
    config = config_map("moorings", "kube-system", data={"cluster.yaml": "{}"})
    config["metadata"]["annotations"] = {IN_USE: json.dumps({"backend": "new"})}
    async with in_memory_api() as api:
        await api.create(config)
        await TwoClouds(api.client, {}).serve()
        view = NodeCloudView(api.client, "old")
        answers = []

        def record(found):
            answers.append(found)
            return read_choice(found)

        monkeypatch.setattr(node_view, "read_choice", record)
        reading = asyncio.create_task(read(view))
        await until(lambda: reading.done() or len(answers) > 1, "the view has answered, or waits for its node")
        view.is_in_use = False
        assert ingress_of(await reading) == []
