"""Three API servers, and an agent behind NAT whose tunnels go to one of them."""

import asyncio
import socket
import ssl
from contextlib import AsyncExitStack
from dataclasses import replace

import pytest

from moorings_core.base.http.message import Response
from moorings_core.base.http.server import HttpServer
from moorings_core.base.http.tls import serving_context
from moorings_core.base.pki.authority import KUBELET_CLIENT, Authority
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.base.pki.kubeconfig import SERVER_NAME, kubeconfig
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, PODS, SERVICE_ACCOUNTS
from moorings_core.config import load_text
from moorings_core.kubernetes.api.server import ApiServer, ServerOptions
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key
from moorings_core.ports.sites import BEHIND_NAT
from moorings_core.processes.agent.reverse_tunnels import ReverseTunnels
from moorings_testing import node

from .test_reverse_tunnels import running

pytestmark = pytest.mark.slow
ADDRESSES = ("127.0.0.11", "127.0.0.12", "127.0.0.13")


class World:
    """The servers have a store each, with the same objects."""

    def __init__(self, root, stack):
        self.root = root
        self.stack = stack
        self.authority = Authority.create("test")
        self.port = 0
        self.servers = {}
        (root / "ca.crt").write_bytes(self.authority.cert_pem)

    def tls(self, name, hosts=()):
        """Return a server's context if there are hosts, else a client's."""
        self.authority.issue(name, hosts=hosts).write(self.root, "pair")
        context = serving_context(self.root / "ca.crt") if hosts else ssl.create_default_context(cafile=self.root / "ca.crt")
        context.load_cert_chain(self.root / "pair.crt", self.root / "pair.key")
        return context

    def client(self, address, user, group):
        certificate = self.authority.issue(user, organizations=[group])
        file = self.root / "kubeconfig"
        file.write_bytes(kubeconfig("test", f"https://{address}:{self.port}", self.authority.cert_pem, user, certificate))
        client = HttpClient.from_kubeconfig(file)
        self.stack.push_async_callback(client.close)
        return client

    async def start_agent_port(self, name):
        async def answer(request):
            return Response(200, name.encode())

        server = HttpServer(answer)
        self.stack.push_async_callback(server.close)
        return await server.start("127.0.0.1", 0, self.tls(f"system:node:{name}", [name]))

    async def start_server(self, address, agent_port):
        signer = TokenSigner.load_or_create(self.root / "sa.key", "https://kubernetes.default.svc")
        contexts = self.tls("kube-apiserver", [address, SERVER_NAME]), self.tls(KUBELET_CLIENT)
        server = self.servers[address] = ApiServer(ServerOptions(load_text(""), "", signer, address, *contexts), MemoryStore())
        self.port = await server.start(address, self.port)
        self.stack.push_async_callback(self.stop_server, address)
        stored = server.core.cache.collection(ENDPOINT_SLICES.group, ENDPOINT_SLICES.plural).get(Key("default", "kubernetes"))
        stored.object["endpoints"] = [{"addresses": [other]} for other in ADDRESSES]  # validation refuses loopback
        await server.client("system:apiserver").create(NODES, node("home", metadata={"annotations": {BEHIND_NAT: "127.0.0.1"}}))
        await server.client("system:apiserver").create(SERVICE_ACCOUNTS, {"metadata": {"name": "default", "namespace": "default"}})
        spec = {"nodeName": "home", "containers": [{"name": "web", "image": "web"}]}
        await server.client("system:apiserver").create(PODS, {"metadata": {"name": "web", "namespace": "default"}, "spec": spec})
        await self.report_port(address, agent_port)

    async def stop_server(self, address):
        if server := self.servers.pop(address, None):
            await server.close()

    async def report_port(self, address, port):
        status = {"addresses": [{"type": "InternalIP", "address": "127.0.0.2"}], "daemonEndpoints": {"kubeletEndpoint": {"Port": port}}}
        await self.servers[address].client("system:apiserver").patch(NODES, "home", "", {"status": status}, subresource="status")

    async def ask(self, address):
        async with self.client(address, "admin", "system:masters").stream("GET", "/api/v1/namespaces/default/pods/web/log") as response:
            return await response.read()


async def test_every_server_reaches_the_node_and_verifies_its_certificate(tmp_path):
    async with AsyncExitStack() as stack:
        world = World(tmp_path, stack)
        port = await world.start_agent_port("home")
        for address in ADDRESSES:
            await world.start_server(address, port)
        closed = stack.enter_context(socket.socket())
        closed.bind(("127.0.0.1", 0))
        agent = world.client(ADDRESSES[0], "system:node:home", "system:nodes")
        async with running(ReverseTunnels(agent, "home", "127.0.0.1")):
            for address in ADDRESSES:
                assert await world.ask(address) == b"home"
                await world.report_port(address, closed.getsockname()[1])
                with pytest.raises(ApiError, match="Connection refused"):
                    await world.ask(address)
                await world.report_port(address, port)

            await world.stop_server(ADDRESSES[0])
            agent.move_to(replace(agent.credentials, server=f"https://{ADDRESSES[1]}:{world.port}"))
            assert await asyncio.gather(*map(world.ask, ADDRESSES[1:])) == [b"home"] * 2

            await world.report_port(ADDRESSES[2], await world.start_agent_port("impostor"))
            with pytest.raises(ApiError, match="certificate"):
                await world.ask(ADDRESSES[2])
