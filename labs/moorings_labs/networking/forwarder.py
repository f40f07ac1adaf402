"""Port forwarder: forwards the machine's published ports to a lab's nodes, as docker-proxy does for containers.

Runs as `python3 -I -S forwarder.py FILE` with the standard library alone. FILE lists the ports; after SIGHUP it is read again, and
connections go on. `FILE.done` repeats its text once that is applied, with the ports that could not be opened.
"""

import asyncio
import json
import os
import signal
import socket
import ssl
import sys
from collections.abc import Callable
from contextlib import closing, suppress
from typing import Any

Key = tuple[str, str, int]
Address = tuple[str, int]
Bind = Callable[[str, int, int], socket.socket]
"""Returns a socket of another network namespace, for an address, a port and a type"""
CONNECT_SECONDS = 2.0
IDLE_SECONDS = 90.0
PROBE_PERIOD = 1.0
PROBE_SECONDS = 2.0
PROBES_TO_RESET = 2
# Bytes that are read at once; senders of datagrams that are known at a time, for each port
CHUNK = 1 << 16
CLIENTS = 1024


class Targets:
    """The nodes behind a port; the one that answered last is tried first."""

    def __init__(self, addresses: list[Address]) -> None:
        self.addresses = addresses

    def failed(self, address: Address) -> None:
        """Ask this one last from now on."""
        if address in self.addresses:
            self.addresses = [*(a for a in self.addresses if a != address), address]

    async def connect(self) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """Return a connection to the first node that takes it. Raises OSError."""
        for address in tuple(self.addresses):
            try:
                async with asyncio.timeout(CONNECT_SECONDS):
                    return await asyncio.open_connection(*address, limit=CHUNK)
            except OSError:
                self.failed(address)
        raise ConnectionRefusedError


class Stream:
    """A TCP port."""

    def __init__(self, targets: Targets) -> None:
        self.targets = targets
        self.server: asyncio.Server | None = None
        self.connections: dict[asyncio.StreamWriter, asyncio.StreamWriter] = {}
        """The side of the client, by that of the node"""

    async def open(self, ip: str, port: int, bind: Bind | None = None) -> None:
        """Listen. Raises OSError."""
        if bind:
            self.server = await asyncio.start_server(self.serve, sock=bind(ip, port, socket.SOCK_STREAM), limit=CHUNK)
        else:
            self.server = await asyncio.start_server(self.serve, ip, port, limit=CHUNK)

    def close(self) -> None:
        """Take no more connections; those that are there go on."""
        if self.server is not None:
            self.server.close()

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Carry one connection to its end in both directions."""
        try:
            far_reader, far_writer = await self.targets.connect()
        except OSError:
            writer.transport.abort()
            return
        self.connections[far_writer] = writer
        ways = [asyncio.ensure_future(carry(reader, far_writer)), asyncio.ensure_future(carry(far_reader, writer))]
        try:
            await asyncio.gather(*ways)
            writer.close()
            far_writer.close()
        except OSError:  # reset by one side: the other one learns it in the same way
            writer.transport.abort()
            far_writer.transport.abort()
        finally:
            del self.connections[far_writer]
            for way in ways:
                way.cancel()


class ProbedStream(Stream):
    """A TCP port before HTTPS servers. One that is frozen or has lost its store still takes connections, so each is probed."""

    def __init__(self, targets: Targets, path: str) -> None:
        super().__init__(targets)
        self.path = path
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname = False
        self.tls.verify_mode = ssl.CERT_NONE  # a probe carries no secret, and clients verify the server themselves
        self.failures = dict.fromkeys(targets.addresses, 1)
        self.probes: list[asyncio.Task[None]] = []

    async def open(self, ip: str, port: int, bind: Bind | None = None) -> None:
        """Listen and probe. Raises OSError."""
        await super().open(ip, port, bind)
        self.probes = [asyncio.create_task(self.follow(address)) for address in self.failures]

    def close(self) -> None:
        """Stop listening and probing."""
        super().close()
        for probe in self.probes:
            probe.cancel()

    async def follow(self, address: Address) -> None:
        """Keep clients off a server that is not ready while another is. Their watches would wait for ever on one that is off."""
        while True:
            self.failures[address] = 0 if await asyncio.to_thread(self.is_ready, address) else self.failures[address] + 1
            self.targets.addresses.sort(key=lambda target: self.failures.get(target) != 0)
            if self.failures[address] >= PROBES_TO_RESET and 0 in self.failures.values():
                for far_writer, writer in self.connections.items():
                    if far_writer.get_extra_info("peername") == address:
                        writer.transport.abort()
                        far_writer.transport.abort()
            await asyncio.sleep(PROBE_PERIOD)

    def is_ready(self, address: Address) -> bool:
        """Whether a server answers the probe with 200. Blocks."""
        import http.client  # only labs with several servers pay for it

        connection = http.client.HTTPSConnection(*address, timeout=PROBE_SECONDS, context=self.tls)
        with closing(connection), suppress(OSError, http.client.HTTPException):
            connection.request("GET", self.path)
            return connection.getresponse().status == 200
        return False


async def carry(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    """Carry bytes one way, and then its end."""
    while data := await reader.read(CHUNK):
        writer.write(data)
        await writer.drain()
    writer.write_eof()


class Datagrams(asyncio.DatagramProtocol):
    """A UDP port: each sender has a socket of its own to a node, by which answers find back."""

    def __init__(self, targets: Targets) -> None:
        self.targets = targets
        self.clients: dict[Any, Client] = {}
        self.transport: asyncio.DatagramTransport | None = None

    async def open(self, ip: str, port: int, bind: Bind | None = None) -> None:
        """Listen. Raises OSError."""
        loop = asyncio.get_running_loop()
        if bind:
            await loop.create_datagram_endpoint(lambda: self, sock=bind(ip, port, socket.SOCK_DGRAM))
        else:
            await loop.create_datagram_endpoint(lambda: self, local_addr=(ip, port))

    def connection_made(self, transport: Any) -> None:
        self.transport = transport

    def datagram_received(self, data: bytes, sender: Any) -> None:
        if not self.targets.addresses:
            return  # no node is left
        client = self.clients.pop(sender, None)
        if client is None:
            if len(self.clients) >= CLIENTS:
                self.clients[next(iter(self.clients))].end()
            client = Client(self, sender)
        self.clients[sender] = client  # the latest are last
        client.send(data)

    def close(self) -> None:
        """Stop listening."""
        for client in tuple(self.clients.values()):
            client.end()
        if self.transport is not None:
            self.transport.close()


class Client(asyncio.DatagramProtocol):
    """One sender of datagrams."""

    def __init__(self, port: Datagrams, sender: Any) -> None:
        self.port, self.sender, self.waiting = port, sender, list[bytes]()
        self.target = port.targets.addresses[0]
        self.transport: asyncio.DatagramTransport | None = None
        self.opening = asyncio.ensure_future(self.open())
        self.idle = asyncio.get_running_loop().call_later(IDLE_SECONDS, self.end)

    async def open(self) -> None:
        """Open the socket to the node."""
        try:
            await asyncio.get_running_loop().create_datagram_endpoint(lambda: self, remote_addr=self.target)
        except OSError as error:
            self.error_received(error)

    def connection_made(self, transport: Any) -> None:
        self.transport = transport
        for data in self.waiting:
            transport.sendto(data)
        self.waiting.clear()

    def send(self, data: bytes) -> None:
        """Send to the node."""
        self.touch()
        if self.transport is not None:
            self.transport.sendto(data)
        elif len(self.waiting) < CLIENTS:
            self.waiting.append(data)

    def datagram_received(self, data: bytes, sender: Any) -> None:
        self.touch()
        if self.port.transport is not None:
            self.port.transport.sendto(data, self.sender)

    def error_received(self, error: Exception) -> None:
        self.port.targets.failed(self.target)
        self.end()

    def touch(self) -> None:
        """Stay for another while."""
        self.idle.cancel()
        self.idle = asyncio.get_running_loop().call_later(IDLE_SECONDS, self.end)

    def end(self) -> None:
        """Forget the sender."""
        self.idle.cancel()
        if self.port.clients.get(self.sender) is self:
            del self.port.clients[self.sender]
        if self.transport is not None:
            self.transport.close()


async def apply(text: str, ports: dict[Key, Stream | Datagrams], bind: Bind | None = None) -> dict[str, str]:
    """Open and close ports until they are those of the text; return what could not be opened, and why."""
    wanted = {(p["protocol"], p["ip"], p["port"]): p for p in json.loads(text)}
    for key in ports.keys() - wanted.keys():
        ports.pop(key).close()
    problems: dict[str, str] = {}
    for key, entry in wanted.items():
        addresses = [(ip, port) for ip, port in entry["targets"]]
        if key in ports:
            ports[key].targets.addresses = addresses
            continue
        protocol, ip, port = key
        targets = Targets(addresses)
        opened = ProbedStream(targets, entry["probe"]) if "probe" in entry else (Stream if protocol == "tcp" else Datagrams)(targets)
        try:
            await opened.open(ip, port, bind)
            ports[key] = opened
        except OSError as error:
            problems[f"{ip}:{port}/{protocol}"] = os.strerror(error.errno or 0)
    return problems


def read(path: str) -> str:
    """Return what the file of ports says."""
    with open(path) as file:
        return file.read()


def report(path: str, text: str, problems: dict[str, str]) -> None:
    """Say that a text was followed."""
    with open(f"{path}.new", "w") as file:
        json.dump({"text": text, "problems": problems}, file)
    os.replace(f"{path}.new", f"{path}.done")


async def main(path: str, bind: Bind | None = None) -> None:
    """Serve the ports of a file until the process is ended. With `bind`, also in this namespace where it has their addresses."""
    inner_ports: dict[Key, Stream | Datagrams] = {}
    changed, ports = asyncio.Event(), dict[Key, Stream | Datagrams]()
    asyncio.get_running_loop().add_signal_handler(signal.SIGHUP, changed.set)
    while True:
        changed.clear()
        text = read(path)
        if bind:
            await apply(text, inner_ports)
        report(path, text, await apply(text, ports, bind))
        await changed.wait()


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1]))
