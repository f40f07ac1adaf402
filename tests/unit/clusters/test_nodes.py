"""The wait for a node whose host has just started again, and the drain before a taint."""

import pytest

from moorings_core.client.drain import DrainRefused
from moorings_core.client.resources import NODES, PODS
from moorings_core.clusters.lifecycle import scripts
from moorings_core.clusters.lifecycle.errors import StepFailed
from moorings_core.clusters.lifecycle.hosts import Host, Target
from moorings_core.clusters.lifecycle.inventory import update_inventory
from moorings_core.clusters.lifecycle.nodes import NodeInstaller, entry_of
from moorings_core.config import load_text
from moorings_core.ports.objects import is_deleting, name_of
from moorings_testing import node, pod
from moorings_testing.api import in_memory_api

from .hosts import facts_of


async def test_ready_from_before_a_reboot_does_not_count(monkeypatch):
    monkeypatch.setattr(scripts, "is_finished", lambda *_: True)
    config = load_text("machines: {hosts: [{address: a, roles: [server, node]}]}")
    host = Host(Target("a", roles=("server", "node")), None, facts_of(1, boot_id="second"), addresses=("192.0.2.1",))
    async with in_memory_api() as api:
        status = {"conditions": [{"type": "Ready", "status": "True"}], "nodeInfo": {"bootID": "first"}}
        await api.client.create(NODES, {"metadata": {"name": host.name}, "status": status})
        await api.client.patch(NODES, host.name, "", {"spec": {"taints": None}})
        await update_inventory(api.client, {host.name: entry_of(host.target)})
        with pytest.raises(StepFailed, match="does not accept pods"):
            await NodeInstaller(api.client, config, [host], 0.2).run()

        await api.client.patch(NODES, host.name, "", {"status": {"nodeInfo": {"bootID": "second"}}}, subresource="status")
        await NodeInstaller(api.client, config, [host], 30).run()


async def test_a_node_is_not_tainted_while_it_has_the_last_ready_replica(api):
    config = load_text("machines: {hosts: [{address: a, roles: [server, node]}]}")
    host = Host(Target("a", roles=("server", "node"), taints=("a=b:NoExecute",)), None, facts_of(1), addresses=("192.0.2.1",))
    owner = {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "web", "uid": "1"}}
    replicas = [pod(name, node=host.name, owner=owner, ready=True) for name in ("web-0", "web-1")]
    tolerant = pod("tolerant", node=host.name, tolerations=[{"key": "a", "operator": "Exists"}])
    await api.create(node(host.name), node("other"), tolerant, *replicas)
    await update_inventory(api.client, {host.name: entry_of(Target("a"))})
    with pytest.raises(DrainRefused, match=r"was not tainted.*default/web-0: it is the last Ready replica"):
        await NodeInstaller(api.client, config, [host], 2).run()
    assert [name_of(item) for item in (await api.client.list(PODS)).items if not is_deleting(item)] == ["tolerant", "web-0"]
    spec = (await api.client.get(NODES, host.name))["spec"]
    assert not spec.get("unschedulable")
    assert "a" not in [taint["key"] for taint in spec.get("taints", ())]
