"""The API server's reverse tunnels, with the agent's end in this process."""

import asyncio
from contextlib import asynccontextmanager, closing, suppress

import pytest

from moorings_core.base.http.websocket_stream import upgrade_headers
from moorings_core.base.pki.kubeconfig import kubeconfig
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NODES
from moorings_core.ports.errors import BadRequest, Forbidden, NotFound
from moorings_core.ports.sites import BEHIND_NAT, TUNNEL_PROTOCOL, TUNNELS, nat_address
from moorings_core.processes.agent.nat_traversal import NatTraversal
from moorings_core.processes.agent.reverse_tunnels import ReverseTunnels
from moorings_testing import node, until

pytestmark = pytest.mark.slow
PAGE = bytes(range(256)) * 4096


@pytest.fixture
async def client_of(api):
    clients = []

    def make(user, *groups):
        file = api.root / f"kubeconfig-{len(clients)}"
        certificate = api._authority.issue(user, organizations=groups)
        file.write_bytes(kubeconfig("test", f"https://127.0.0.1:{api.port}", api._authority.cert_pem, user, certificate))
        clients.append(HttpClient.from_kubeconfig(file))
        return clients[-1]

    yield make
    for client in clients:
        await client.close()


@pytest.fixture
async def agent_port():
    async def serve(reader, writer):
        with closing(writer), suppress(EOFError):
            await reader.readuntil(b"\r\n\r\n")
            writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(PAGE) + PAGE)

    async with await asyncio.start_server(serve, "127.0.0.1", 0) as server:
        yield server.sockets[0].getsockname()[1]


async def add_node(admin, address, port, annotations):
    await admin.create(NODES, node("home", metadata={"annotations": annotations}))
    status = {"addresses": [{"type": "InternalIP", "address": address}], "daemonEndpoints": {"kubeletEndpoint": {"Port": port}}}
    await admin.patch(NODES, "home", "", {"status": status}, subresource="status")


@asynccontextmanager
async def running(component):
    task = asyncio.create_task(component.run())
    try:
        yield
        assert not task.done(), task.result()
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


async def read_logs(admin):
    async with admin.stream("GET", "/api/v1/namespaces/default/pods/web/log") as response:
        return await response.read()


async def add_pod(api):
    await api.kubectl("create", "serviceaccount", "default", check=False)
    await api.kubectl("run", "web", "--image=web", '--overrides={"spec": {"nodeName": "home"}}')


async def test_a_burst_passes_also_after_a_restart_of_the_server_and_with_dead_tunnels(api, client_of, agent_port):
    admin, agent = client_of("admin", "system:masters"), client_of("system:node:home", "system:nodes")
    await add_node(admin, "127.0.0.2", agent_port, {BEHIND_NAT: "127.0.0.1"})  # nothing listens at that address
    await add_pod(api)
    async with running(ReverseTunnels(agent, "home", "127.0.0.1")):
        assert await asyncio.gather(*(read_logs(admin) for _ in range(12))) == [PAGE] * 12
        await api.kill()
        await api.start()
        assert await read_logs(admin) == PAGE
        silent = await agent.upgrade(f"{TUNNELS}/home", upgrade_headers(TUNNEL_PROTOCOL), method="GET")
        assert await read_logs(admin) == PAGE
        silent.writer.close()
    assert "is behind NAT, and its agent has no tunnel" in (await api.kubectl("logs", "web", check=False)).stderr


async def test_only_a_registered_node_opens_its_tunnels_and_only_servers_use_them(api, client_of):
    admin, agent = client_of("admin", "system:masters"), client_of("system:node:home", "system:nodes")

    async def upgrade(client, path):
        await client.upgrade(f"{TUNNELS}/{path}", upgrade_headers(TUNNEL_PROTOCOL), method="GET")

    with pytest.raises(NotFound):
        await upgrade(agent, "home")
    await add_node(admin, "127.0.0.2", 1, {})
    await api.kubectl("create", "clusterrole", "urls", "--verb=get", "--non-resource-url=*")
    await api.kubectl("create", "clusterrolebinding", "urls", "--clusterrole=urls", "--user=monitor")
    other, monitor = client_of("system:node:other", "system:nodes"), client_of("monitor")
    for client, path in (
        (other, "home"),
        (admin, "home"),
        (monitor, "home"),
        (monitor, "home/22"),
        (admin, "home/22"),
        (agent, "home/22"),
        (other, "home/source"),
    ):
        with pytest.raises(Forbidden):
            await upgrade(client, path)
    with pytest.raises(BadRequest):
        await agent.upgrade(f"{TUNNELS}/home", upgrade_headers("chat"), method="GET")


@pytest.mark.parametrize(
    ("own", "listens", "before", "after"),
    [("127.0.0.2", False, "", "127.0.0.1"), ("127.0.0.2", True, "", ""), ("127.0.0.1", False, "192.0.2.1", "")],
    ids=["NAT", "load balancer", "moved out of NAT"],
)
async def test_a_node_is_behind_nat_if_it_has_another_source_and_cannot_be_dialled(client_of, own, listens, before, after):
    admin, agent = client_of("admin", "system:masters"), client_of("system:node:home", "system:nodes")
    dialled = asyncio.Event()
    async with await asyncio.start_server(lambda reader, writer: (dialled.set(), writer.close()), own, 0) as server:
        await add_node(admin, own, server.sockets[0].getsockname()[1], {BEHIND_NAT: before} if before else {})
        if not listens:
            server.close()
        traversal = NatTraversal(agent, "home", [own])
        assert await traversal._public_address(await admin.get(NODES, "home")) == after
        if listens:
            await until(dialled.is_set)
        assert dialled.is_set() == listens

        async def is_annotated():
            return nat_address(await admin.get(NODES, "home")) == after

        async with running(traversal):
            await until(is_annotated)
