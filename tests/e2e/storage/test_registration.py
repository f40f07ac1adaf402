"""Drivers that leave a node: CSINode says so, and another node's agent acts for them."""

from __future__ import annotations

import os
import signal

import pytest

from moorings_core.client.resources import CSI_STORAGE_CAPACITIES, PERSISTENT_VOLUMES
from moorings_core.kubernetes.kubelet.csi import driver_registration

from . import zygote
from .agents import HOSTPATH, cluster


@pytest.fixture
async def agents():
    async with cluster() as found:
        yield found


async def test_the_driver_leaves_the_first_node_and_the_second_makes_volumes(agents):
    first = agents.hostpath(await agents.node("a"), "i-a")
    await agents.registered("a")
    agents.hostpath(await agents.node("b"), "i-b")
    await agents.registered("b")
    await agents.declare(HOSTPATH)
    await agents.claim("one")
    await agents.until(lambda: _has(agents, 1))
    await agents.until(lambda: agents.names(CSI_STORAGE_CAPACITIES))
    first.cancel()
    await agents.until(lambda: _lists(agents, "a", []))
    assert await agents.drivers_of("b") == [HOSTPATH]
    await agents.claim("two")
    await agents.until(lambda: _has(agents, 2))


async def test_a_driver_that_was_killed_beside_its_sockets_is_uninstalled(agents, monkeypatch):
    monkeypatch.setattr(driver_registration, "LISTEN_SECONDS", 0.1)
    monkeypatch.setattr(driver_registration, "RETURN_SECONDS", 0.5)
    registry = await agents.node("a")
    where = ["--endpoint", f"unix://{registry.parent}/csi.sock", "--root", str(agents.root / "pool"), "--node-id", "i-a"]
    where += ["--pool", "hostpath", "--registration-directory", str(registry)]
    pid = zygote.run(where, "")
    await agents.registered("a")
    await agents.declare(HOSTPATH)
    await agents.until(lambda: agents.names(CSI_STORAGE_CAPACITIES))
    os.kill(pid, signal.SIGKILL)
    zygote.wait(pid)
    assert list(registry.glob("*.sock"))
    await agents.until(lambda: _lists(agents, "a", []))
    await agents.until(lambda: _have_no_room(agents))
    pid = zygote.run(where, "")
    try:
        await agents.until(lambda: _lists(agents, "a", [HOSTPATH]))
        await agents.until(lambda: agents.names(CSI_STORAGE_CAPACITIES))
    finally:
        os.kill(pid, signal.SIGKILL)
        zygote.wait(pid)


async def test_a_driver_that_replaces_its_socket_after_the_scan_is_not_dropped(agents, monkeypatch, caplog):
    caplog.set_level("INFO")
    sockets = driver_registration._sockets
    scans = []

    def replaced_after_the_first_scan(directory, pattern):
        found = list(sockets(directory, pattern))
        if found:
            scans.append(found)
            os.utime(found[0][0], (1, 1))
        return found

    async def has_scanned_twice_more():
        os.utime(registry)
        return len(scans) >= before + 2

    monkeypatch.setattr(driver_registration, "_sockets", replaced_after_the_first_scan)
    registry = await agents.node("a")
    agents.hostpath(registry, "i-a")
    await agents.registered("a")
    before = len(scans)
    await agents.until(has_scanned_twice_more)
    messages = [record.getMessage() for record in caplog.records if record.name == driver_registration.__name__]
    assert [message.partition(" driver=")[0] for message in messages] == ["driver registered"]


async def _has(agents, volumes):
    return len(await agents.names(PERSISTENT_VOLUMES)) == volumes


async def _have_no_room(agents):
    """Whether the scheduler is told of no room, so that no pod with a new claim goes there."""
    return not await agents.names(CSI_STORAGE_CAPACITIES)


async def _lists(agents, node, drivers):
    return await agents.drivers_of(node) == drivers
