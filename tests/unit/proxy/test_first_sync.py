"""A proxy that starts beside another one must not bring back an endpoint that the other has dropped: its pod may have ended since."""

import asyncio
from pathlib import Path

import pytest

from moorings_core.client.resources import ENDPOINT_SLICES, SERVICES
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Key
from moorings_core.ports.proxy import Proxy
from moorings_proxy.component import ProxyComponent

WEB = Key("default", "web")
STAYING, LEAVING = "10.64.0.1", "10.64.0.2"


class SlowBackend(Proxy):
    """Notes the endpoints that it serves after each call. During one call, an endpoint is withdrawn."""

    def __init__(self, slow_call, withdraw):
        self.calls = []
        self._slow_call = slow_call
        self._withdraw = withdraw
        self._served = {}

    async def prepare(self):
        await self._call("prepare", {})

    async def sync(self, table):
        await self._call("sync", dict(table))

    async def change(self, delta):
        await self._call("change", delta)

    async def flush_conntrack(self, delta):
        await self._call("flush_conntrack", {})
        return 0

    async def configure(self, settings):
        pass

    async def watch(self):
        await asyncio.Event().wait()

    async def verify(self):
        return 0

    async def handover(self):
        return True

    async def close(self):
        pass

    async def _call(self, name, delta):
        if name == self._slow_call:
            await self._withdraw()
        self._served.update(delta)
        endpoints = self._served[WEB].ports[0].endpoints if WEB in self._served else ()
        self.calls.append((name, {endpoint.address for endpoint in endpoints}))


@pytest.mark.parametrize(("slow_call", "stale_calls"), [("prepare", []), ("sync", ["sync"])])
async def test_an_endpoint_that_leaves_during_the_start_is_dropped_first(api, slow_call, stale_calls):
    await api.client.create(SERVICES, {"metadata": WEB._asdict(), "spec": {"ports": [{"port": 80}]}})
    metadata = {**WEB._asdict(), "labels": {"kubernetes.io/service-name": WEB.name}}
    endpoints = [{"addresses": [STAYING]}, {"addresses": [LEAVING]}]
    await api.client.create(ENDPOINT_SLICES, {"metadata": metadata, "addressType": "IPv4", "ports": [{"port": 80}], "endpoints": endpoints})

    async def withdraw():
        is_seen = asyncio.Event()
        component._slices.on_change(lambda old, new: is_seen.set(), known=False)
        await api.client.patch(ENDPOINT_SLICES, WEB.name, WEB.namespace, {"endpoints": endpoints[:1]})
        await is_seen.wait()

    backend = SlowBackend(slow_call, withdraw)
    component = ProxyComponent(NodeContext("n1", (), api.client, ClusterConfig(), Path(), Path()), lambda settings: backend)
    task = asyncio.create_task(component.run())
    try:
        await component.serving.wait()
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
    assert [name for name, served in backend.calls if LEAVING in served] == stale_calls
    assert backend.calls[-1][1] == {STAYING}
