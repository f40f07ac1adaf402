"""How long a creation takes when only waiting counts: every login and script takes a fixed time, and no CPU."""

import asyncio
import re
import time
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import AsyncMock

import pytest
import yaml

from moorings_core.base.pki.authority import Authority
from moorings_core.client.resources import NODES
from moorings_core.clusters.lifecycle import growth, session
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.ssh import Connection
from moorings_core.volumes.api import volume_backup_crds
from moorings_testing.api import in_memory_api

from .hosts import facts_of

LOGIN_SECONDS = 0.3
SCRIPT_SECONDS = 0.5


class Bundles:
    def __init__(self, *arguments):
        pass

    def of(self, host):
        return SimpleNamespace(release="1")

    async def add_server_wheels(self, host):
        raise AssertionError("no node becomes a server")

    async def stage(self, host):
        await host.connection.change("")
        return "1"


async def seconds_for(count, monkeypatch):
    async with in_memory_api() as api:
        await api.create(*(definition for _, definition in volume_backup_crds.objects()))
        client = api.client
        client.credentials = SimpleNamespace(ca=SimpleNamespace(read=lambda: Authority.create("ca").cert_pem))

        async def run(connection, remote, script, upload, seconds):
            await asyncio.sleep(SCRIPT_SECONDS)
            if node := re.search(r"install agent .*--node-name (\S+)", script):
                await client.create(NODES, {"metadata": {"name": node[1]}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}})
                await client.patch(NODES, node[1], "", {"spec": {"taints": None}})

        async def read_facts(connection):
            await connection.read("")
            return facts_of(int(connection.address))

        async def open_api(self, server):
            return SimpleNamespace(url="", write=lambda *_: None, learn_servers=AsyncMock(), prefer_shared_address=AsyncMock()), client

        monkeypatch.setattr(Connection, "open", lambda _: asyncio.sleep(LOGIN_SECONDS))
        monkeypatch.setattr(Connection, "_run", run)
        monkeypatch.setattr(session, "read_facts", read_facts)
        monkeypatch.setattr(session.Session, "open_api", open_api)
        monkeypatch.setattr(session, "Bundles", Bundles)
        hosts = [{"address": str(number), "roles": ["node"] if number > 1 else ["server", "node"]} for number in range(1, count + 1)]
        file = ClusterFile.load(Path("metal.yaml"), yaml.safe_dump({"machines": {"hosts": hosts}}))
        started = time.monotonic()
        async with session.open_session(file, session.Options()) as opened:
            work = growth.Growth(opened)
            await work.inspect()
            await work.run()
        seconds = time.monotonic() - started
        assert len((await client.list(NODES)).items) == count
        return seconds


@pytest.mark.slow
async def test_ten_hosts_take_at_most_twice_the_time_of_one(monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    one = await seconds_for(1, monkeypatch)
    ten = await seconds_for(10, monkeypatch)
    print(f"one host: {one:.2f} s, ten hosts: {ten:.2f} s")
    assert ten <= 2 * one
