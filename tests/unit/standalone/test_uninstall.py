"""What the chart's pods and its hook do when a release is removed, or when a switch changes."""

import asyncio
from dataclasses import replace

import pytest

from moorings_cloud.cli.speaker import CloudPort
from moorings_core.base import patience
from moorings_core.client.resources import NODES, PODS
from moorings_core.ports import network, sites
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.node import NodeContext
from moorings_core.processes.standalone import uninstall as hook
from moorings_core.swaps import stored_file
from moorings_core.swaps.api import backend_swap_crd
from moorings_core.swaps.directives import standalone_annotation

READY = {"conditions": [{"type": "Ready", "status": "True"}]}


@pytest.fixture
async def client(api, monkeypatch):
    async def nothing(*arguments):
        return ""

    monkeypatch.setattr(stored_file, "read_file", nothing)
    monkeypatch.setattr(stored_file, "annotate", nothing)
    await api.create(*(crd for _, crd in backend_swap_crd.objects()))
    return api.client


async def add_node(client, annotations):
    await client.create(NODES, {"metadata": {"name": "n1", "annotations": annotations}})
    await client.patch(NODES, "n1", "", {"status": READY}, subresource="status")


async def test_a_switch_that_was_turned_off_is_not_awaited_and_only_what_nodes_wrote_is_removed(client):
    administrators = {sites.WIREGUARD_ENDPOINT: "192.0.2.1:51820", network.VTEP_MAC: "02:00:00:00:00:01"}
    await add_node(client, {standalone_annotation("services"): "true", sites.WIREGUARD_MTU: "1420", **administrators})
    await hook.uninstall(client, ["network"], 0, print)
    assert (await client.get(NODES, "n1"))["metadata"]["annotations"] == administrators


async def test_a_node_that_does_not_answer_is_named(client):
    await add_node(client, {standalone_annotation("services"): "true"})
    with pytest.raises(MooringsError, match=r"n1 \(services: no answer\)"):
        await hook.uninstall(client, ["network", "services"], 0, print)


@pytest.mark.parametrize(("annotations", "message"), [({network.SENDS: "vxlan"}, "pods use moorings' network"), ({}, "no answer")])
async def test_pods_count_only_on_a_node_that_moorings_has_taken_over(client, annotations, message):
    await add_node(client, {standalone_annotation("network"): "true", **annotations})
    await client.create(
        PODS, {"metadata": {"name": "web", "namespace": "default"}, "spec": {"nodeName": "n1", "containers": [{"name": "c", "image": "i"}]}}
    )
    await client.patch(PODS, "web", "default", {"status": {"phase": "Running", "podIP": "10.244.0.2"}}, subresource="status")
    with pytest.raises(MooringsError, match=message):
        await hook.uninstall(client, ["network"], 0, print)


async def test_the_speaker_is_ready_before_its_cloud_is_stored(tmp_path):
    """`helm upgrade --wait` runs the hook that stores the cloud only when all pods are ready."""
    config = ClusterConfig()
    context = NodeContext("n1", ("192.0.2.1",), None, replace(config, cloud=replace(config.cloud, backend="none")), tmp_path, tmp_path)
    port = CloudPort()
    task = asyncio.create_task(port.run(context))
    async with patience.timeout(30):
        while port.obstacle() and not task.done():
            await asyncio.sleep(0.01)
    assert (port.obstacle(), task.done()) == ("", False)
    task.cancel()
