"""Calls to a CSI driver whose connection is closed meanwhile, e.g. because the driver was unregistered."""

import asyncio
import tempfile
from pathlib import Path

import grpc.aio
import pytest

from moorings_core.kubernetes.kubelet.csi.client import CsiClient, CsiError


class Silent(grpc.GenericRpcHandler):
    """Takes every call, and never answers."""

    def __init__(self):
        self.asked = asyncio.Event()

    def service(self, call):
        async def wait(request, context):
            self.asked.set()
            await asyncio.Event().wait()

        return grpc.unary_unary_rpc_method_handler(wait)


async def test_a_call_ends_with_an_error_when_its_connection_is_closed():
    with tempfile.TemporaryDirectory() as directory:  # short enough for a socket
        driver, socket = Silent(), Path(directory) / "csi.sock"
        server = grpc.aio.server(handlers=[driver])
        server.add_insecure_port(f"unix://{socket}")
        await server.start()
        client = CsiClient(socket)
        asking = asyncio.create_task(client.call("GetCapacity"))
        await driver.asked.wait()
        await client.close()
        with pytest.raises(CsiError, match="the driver has gone"):
            await asking
        with pytest.raises(CsiError, match="the driver has gone"):
            await client.call("GetCapacity")
        asking = asyncio.create_task(CsiClient(socket).call("GetCapacity"))
        await asyncio.sleep(0)
        asking.cancel()
        with pytest.raises(asyncio.CancelledError):
            await asking
        await server.stop(None)


async def test_a_new_client_reaches_a_driver_that_an_earlier_one_has_missed():
    with tempfile.TemporaryDirectory() as directory:
        socket = Path(directory) / "csi.sock"
        earlier = CsiClient(socket)
        with pytest.raises(CsiError, match="UNAVAILABLE"):
            await earlier.call("Probe")
        server = grpc.aio.server()
        server.add_insecure_port(f"unix://{socket}")
        await server.start()
        later = CsiClient(socket)
        try:
            with pytest.raises(CsiError, match="UNIMPLEMENTED"):  # which only the server can answer
                await later.call("Probe")
        finally:
            await asyncio.gather(earlier.close(), later.close(), server.stop(None))
