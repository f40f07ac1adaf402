"""HAProxy gives up its ports and keys, and still answers on the connections that it has."""

import asyncio

import httpx
import pytest

from moorings_gateway.node.component import GatewayNode
from moorings_testing.waiting import until

from .world import LOOPBACK, _listens, ingress, started

pytestmark = pytest.mark.netns


@pytest.mark.parametrize("is_restarted", [False, True])
async def test_a_kept_connection_gets_its_last_answer(is_restarted):
    async def chunks():
        yield b"counted by a request of HAProxy to itself"

    async with started() as world, httpx.AsyncClient(trust_env=False, limits=httpx.Limits(keepalive_expiry=60)) as client:
        await world.apply(ingress("kept", annotations={"proxy-body-size": "1k"}))
        url = f"http://{LOOPBACK}:{world.http}/"
        await client.get(url, headers={"host": "kept.test"})
        for task in world.tasks:
            task.cancel()
        await asyncio.wait(world.tasks)
        await (GatewayNode(world.context, world.parameters, world.data_plane) if is_restarted else world.node).withdraw()
        await until(lambda: not _listens(world.http))
        answer = await client.post(url, headers={"host": "kept.test"}, content=chunks())
        assert (answer.status_code, answer.headers["connection"]) == (200, "close")
        assert [path.name for path in (world.directory / "gateway").iterdir()] == ["jail"]
