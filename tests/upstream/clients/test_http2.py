"""HTTP/2 with Go's: its client on our server, and our client on kube-apiserver."""

import asyncio
import select
import subprocess
from contextlib import aclosing

import pytest

from moorings_core.base.pki.authority import Authority
from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import Credentials
from moorings_core.client.resources import CONFIG_MAPS
from tests.bench import bench_watches
from tests.differential import peers
from tests.e2e.access.server_process import Server


def test_gos_client_lists_and_watches_on_one_connection_also_after_a_restart(tmp_path):
    server, program = Server(tmp_path), tmp_path / "agents"
    bench_watches.build_agents(program)
    try:
        server.start()
        pki = server.data / "pki"
        Authority.load_or_create(pki, "").issue("system:node:node-0", organizations=["system:nodes"]).write(pki, "node-0")
        with subprocess.Popen([program, server.url, pki, "1", "HTTP/2", *bench_watches.WATCHES], stdout=subprocess.PIPE) as agent:
            try:
                for _ in range(2):
                    assert select.select([agent.stdout], [], [], 60)[0], server.log[-3000:]
                    assert agent.stdout.readline() == b"HTTP/2.0\n"
                    server.stop()
                    server.launch_again()
            finally:
                agent.kill()
        assert "HTTP/2 connection closed for an error" not in server.log
    finally:
        server.stop()


@pytest.mark.oracle
async def test_our_client_lists_and_watches_on_one_connection_to_kube_apiserver(tmp_path, program):
    assert program("kube-apiserver") and program("etcd")
    peer = peers.upstream(tmp_path / "peer")
    client = HttpClient(Credentials(f"https://127.0.0.1:{peer.port}", token=peers.TOKEN, insecure=True))
    client.use_http2()

    async def names(since):
        async with aclosing(client.watch(CONFIG_MAPS, "kube-public", since=since)) as watch:
            return [(await anext(watch)).object["metadata"]["name"] for _ in range(3)]

    try:
        since = (await client.list(CONFIG_MAPS, "kube-public")).version
        watches = asyncio.gather(*(names(since) for _ in range(17)))
        for name in "abc":
            await client.create(CONFIG_MAPS, {"metadata": {"name": name, "namespace": "kube-public"}, "data": {"a": name * 400_000}})
        async with asyncio.timeout(60):
            assert await watches == [["a", "b", "c"]] * 17
        assert [item["data"]["a"] for item in (await client.list(CONFIG_MAPS, "kube-public")).items] == [name * 400_000 for name in "abc"]
        assert (len(client._http2._open), len(client._pool._open)) == (1, 1)
    finally:
        await client.close()
        peer.close()
