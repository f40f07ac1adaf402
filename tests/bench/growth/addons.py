"""Rows of the controllers of a cloud and of the gateway, for the changes that leave the set of nodes as it is.

What a node's arrival or loss costs them is in docs/performance.md.
"""

from __future__ import annotations

from unittest.mock import AsyncMock, patch

from moorings_cloud.controller import component
from moorings_cloud.controller.context import Timing
from moorings_cloud.engine.provider import Instance
from moorings_core.client.resources import NODES, ROLE_BINDINGS
from moorings_gateway.controller import main, writer
from tests.unit.cloud.memory_cloud import MemoryCloud

from . import changes, cluster
from .agents import Measure, measure_rows
from .fake_api import FakeApi
from .meter import Meter
from .pod_network import NEVER
from .running import rest, running

CHANGES = changes.OF_PODS | {name: changes.OF_NODES[name] for name in ("node's heartbeat", "node's label")}


async def _cloud(api: FakeApi, measure: Measure) -> None:
    """Every node has a machine and a route."""
    cloud, routed = MemoryCloud(), {"type": "NetworkUnavailable", "status": "False", "reason": "RouteCreated"}
    for _, name in list(api.objects[NODES]):
        api.change(NODES, name, {"spec": {"providerID": f"memory://{name}"}, "status": {"conditions": [*cluster.READY, routed]}})
        cloud.machines.append(Instance(f"memory://{name}", frozenset([name])))
    for route in cloud.routes(api.objects[NODES].values(), None):
        cloud.types["route"].create(route, "")
    part = component.CloudController(api, lambda _: cloud, "test", routes=True, timing=Timing(NEVER, NEVER, pause=0))
    async with running(part.run()):
        await rest(lambda: ("instances", "", "") in cloud.calls)
        await measure(CHANGES)


async def _gateway(api: FakeApi, measure: Measure) -> None:
    """A third of the nodes are selected, so the binding for fragments is made from them. Writes are dropped."""
    part, apply = main.GatewayController(api, {"nodeSelector": {cluster.ZONE: "z0"}}), AsyncMock()
    with patch.object(main, "install", AsyncMock(return_value="standard")), patch.object(writer, "apply", apply):
        async with running(part.run()):
            await rest(lambda: any(call.args[1].resource == ROLE_BINDINGS for call in apply.call_args_list))
            await measure(CHANGES)


ROWS = {"cloud controllers": _cloud, "gateway controller": _gateway}


def rows() -> list[str]:
    """Return the names of the rows."""
    return list(ROWS)


async def measure(size: cluster.Size, chosen: list[str], meter: Meter) -> None:
    """Measure the chosen rows."""
    await measure_rows(size, {row: ROWS[row] for row in chosen}, meter)
