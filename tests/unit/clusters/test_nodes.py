"""The wait for a node whose host has just started again."""

import pytest

from moorings_core.client.resources import NODES
from moorings_core.config import load_text
from moorings_core.operations.clusters import scripts
from moorings_core.operations.clusters.errors import StepFailed
from moorings_core.operations.clusters.hosts import Host, Target
from moorings_core.operations.clusters.inventory import update_inventory
from moorings_core.operations.clusters.nodes import NodeInstaller, entry_of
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
