"""`moorings server` whose store's file system is full for a while: it refuses writes, says so on /readyz, and goes on by itself."""

from __future__ import annotations

import asyncio
import signal
from functools import partial

import pytest

from moorings_core.base import patience
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.ports.errors import ServiceUnavailable
from moorings_testing.small_disk import small_disk

from .conftest import config_map

IDENTITY = "extension-apiserver-authentication"
"""A ConfigMap that every server makes at its start"""


@pytest.fixture
def disk(server):
    with small_disk(server.data / "store", "16m") as disk:
        yield disk
        server.stop()


async def write_until_refused(client: HttpClient) -> tuple[list[str], ServiceUnavailable]:
    """Return the names of what was stored, and the refusal."""
    written: list[str] = []
    async with patience.timeout(30):
        while True:
            try:
                await client.create(CONFIG_MAPS, config_map(f"a{len(written)}", "x" * 50_000))
            except ServiceUnavailable as refusal:
                return written, refusal
            written.append(f"a{len(written)}")


async def test_a_server_survives_a_full_disk(server, disk):
    def page(name):
        return server.kubectl("get", "--raw", name, check=False)

    await asyncio.to_thread(server.start)
    client = HttpClient.from_kubeconfig(server.data / "pki/admin.kubeconfig")
    disk.fill()
    written, refusal = await write_until_refused(client)
    assert "the write was not stored" in refusal.message
    assert refusal.details["retryAfterSeconds"] == 1, "what makes clients repeat it by themselves"
    assert "store-readiness failed: writes are refused: database or disk is full" in page("/readyz").stderr
    assert page("/livez").stdout == "ok", "a supervisor that restarts the server would mend nothing"
    assert (await client.list(CONFIG_MAPS, "kube-system")).items
    disk.make_room()
    await client.create(CONFIG_MAPS, config_map("after"))
    await client.close()
    assert page("/readyz").stdout == "ok"
    server.stop(signal.SIGKILL)
    await asyncio.to_thread(server.start)
    assert {*written, "after"} <= {each["metadata"]["name"] for each in server.get("configmaps")["items"]}


@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGKILL], ids=["stopped", "killed"])
async def test_a_server_starts_on_a_full_disk(server, how):
    """All its files are on that disk, not only the store."""

    def page(name):
        return server.kubectl("get", "--raw", name, check=False)

    with small_disk(server.data, "32m") as disk:
        try:
            await asyncio.to_thread(server.start)
            server.apply(config_map("before"))
            server.kubectl("delete", "configmap", "-n", "kube-system", IDENTITY)
            server.stop(how)
            disk.fill()
            server.launch_again()
            await asyncio.to_thread(server.wait_for, "it says why writes fail", lambda: "disk is full" in page("/readyz").stderr)
            assert page("/livez").stdout == "ok"
            assert server.get("configmap", "before")["data"] == {"value": ""}
            client = HttpClient.from_kubeconfig(server.data / "pki/admin.kubeconfig")
            assert "the write was not stored" in (await write_until_refused(client))[1].message
            await client.close()
            disk.make_room()
            server.apply(config_map("after"))
            assert page("/readyz").stdout == "ok"
            made = partial(server.kubectl, "get", "configmap", "-n", "kube-system", IDENTITY, check=False)
            await asyncio.to_thread(server.wait_for, "it makes what every cluster has", lambda: made().returncode == 0)
        finally:
            server.stop()


def test_a_new_server_on_a_full_disk_says_what_is_full(server):
    with small_disk(server.data, "32m") as disk:
        disk.fill()
        server.launch()
        assert server.ended() == 1
        assert server.log == f"moorings: {server.data}/pki/ca.key: No space left on device (free some space, then run this again)\n"
