"""A gateway of another package: moorings' controller, and a small data plane that routes a connection by its first Host header.

The parameter `fault` is `everywhere` for a data plane that routes nothing, and `in-service` for one that passes only its trial.
"""

import asyncio
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import sys
from contextlib import closing, suppress
from pathlib import Path


def create(context, parameters):
    from moorings_core.ports.node import NodeContext

    if isinstance(context, NodeContext):
        from moorings_gateway.node.component import GatewayNode
        from moorings_gateway.node.data_plane import DataPlane

        class Plane(Skiff, DataPlane):
            """The base class is added here, because the data plane's process imports nothing of moorings."""

        return GatewayNode(context, parameters, lambda: Plane(context, parameters.get("fault")))
    from moorings_gateway.controller.main import GatewayController

    return GatewayController(context.client, parameters)


def __getattr__(name):
    """The data plane's process imports nothing of moorings."""
    if name != "DECLARATION":
        raise AttributeError(name)
    from moorings_core.ports.parameters import Declaration, Parameter
    from moorings_gateway.parameters import HAPROXY

    return Declaration([Parameter("fault", "text", "where it routes nothing")], server_rules=HAPROXY.server_rules)


class Skiff:
    def __init__(self, context, fault):
        self.directory = context.run / "gateway"
        self.address = context.addresses[0]
        self.is_broken = fault == "everywhere" or (fault == "in-service" and not self.address.startswith("127."))

    async def sync(self, table, endpoints, changes, services):
        hosts = {}
        for location in () if self.is_broken else table.everything().locations:
            for backend in table.rules(location)[0]["backends"]:
                hosts[location.host.name] = sorted(endpoints.of(backend["target"]))
        self.directory.mkdir(exist_ok=True)
        (self.directory / "hosts.new").write_text(json.dumps(hosts))
        (self.directory / "hosts.new").replace(self.directory / "hosts")
        if not (self.directory / "pid").exists():
            (self.directory / "pem").write_text(table.certificates(("ingress:443", ""))[0])
            ports = [str(table.frontends[name]["nodePort"]) for name in ("ingress:80", "ingress:443")]
            self.start(ports)
        while not (self.directory / "listens").exists():
            await asyncio.sleep(0.02)

    def start(self, ports):
        command = [sys.executable, "-IS", __file__, self.address, *ports]
        subprocess.run(["sh", "-c", '"$@" & echo $! > pid', "sh", *command], cwd=self.directory, check=True, start_new_session=True)

    def keep_alive(self, is_wanted):
        pass

    def metrics(self):
        return ()

    async def close(self):
        pass

    async def stop(self):
        with suppress(FileNotFoundError, ProcessLookupError):
            os.kill(int((self.directory / "pid").read_text()), signal.SIGTERM)
        shutil.rmtree(self.directory, ignore_errors=True)


HOSTS = {}


def endpoints_of(head):
    with suppress(FileNotFoundError):
        HOSTS.update(json.loads(Path("hosts").read_text()))
    return HOSTS.get(re.search(rb"(?im)^host: (\S+)", head)[1].decode())


async def copy(reader, writer):
    with closing(writer), suppress(OSError):
        while data := await reader.read(65536):
            writer.write(data)


async def relay(reader, writer):
    with closing(writer), suppress(OSError, EOFError):
        head = await reader.readuntil(b"\r\n\r\n")
        if endpoints := endpoints_of(head):
            from_pod, to_pod = await asyncio.open_connection(*endpoints[0])
            to_pod.write(head)
            await asyncio.gather(copy(reader, to_pod), copy(from_pod, writer))
        else:
            writer.write(b"HTTP/1.1 404 Not Found\r\nconnection: close\r\ncontent-length: 0\r\n\r\n")


async def serve(address, http, https):
    loop = asyncio.get_running_loop()
    stopped = asyncio.Event()
    loop.add_signal_handler(signal.SIGTERM, stopped.set)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("pem")
    servers = [await asyncio.start_server(relay, address, port, ssl=tls, reuse_port=True) for port, tls in ((http, None), (https, context))]
    endpoints_of(b"host: none")
    os.mknod("listens")
    await stopped.wait()
    for server in servers:
        loop.remove_reader(server.sockets[0])
    await asyncio.sleep(0.1)  # asyncio drops a connection that it has accepted if its server closes in the next turn
    for server in servers:
        server.close()
    while tasks := asyncio.all_tasks() - {asyncio.current_task()}:
        await asyncio.wait(tasks)


if __name__ == "__main__":
    asyncio.run(serve(*sys.argv[1:]))
