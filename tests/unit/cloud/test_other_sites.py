"""A cloud's controllers leave the nodes of other sites alone."""

from dataclasses import replace

from moorings_cloud.engine.provider import Instance
from moorings_core.client.resources import NODES
from moorings_core.ports.machines import SPOT_LABEL
from moorings_core.ports.sites import BEHIND_NAT, SITE
from moorings_testing import node, until

from .controlled import FAST, controlled, machine_node
from .memory_cloud import MemoryCloud

LOST = {"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}


async def test_lost_nodes_of_other_sites_are_neither_adopted_nor_deleted_nor_tainted(api):
    cloud = MemoryCloud()
    cloud.machines = [Instance(f"memory://{name}", frozenset([name])) for name in ("same-name", "hidden")]
    cloud.machines.append(Instance("memory://stopped", frozenset(["stopped"]), state="stopped"))
    in_office = {"labels": {SITE: "office", SPOT_LABEL: "true"}}
    others = [
        node("same-name", metadata=in_office),
        node("hidden", metadata={"annotations": {BEHIND_NAT: "192.0.2.7"}}),
        machine_node("other-project", metadata=in_office, podCIDR="10.64.9.0/24"),
        machine_node("stopped", metadata=in_office),
    ]
    for obj in (*others, machine_node("vanished")):
        await api.create(obj)
        await api.client.patch(NODES, obj["metadata"]["name"], "", LOST, subresource="status")
    expected = [obj for obj in (await api.client.list(NODES)).items if obj["metadata"]["name"] != "vanished"]

    async def only_others_are_left():
        return len((await api.client.list(NODES)).items) == len(others)

    async with controlled(api, cloud, replace(FAST, instances=0.05), routes=True):
        await until(only_others_are_left)
    assert (await api.client.list(NODES)).items == expected
