"""DNS server sockets: UDP and TCP on the same addresses and port, for allowed clients."""

import asyncio
import contextlib
import errno
import socket
from collections import Counter
from collections.abc import Sequence

from moorings_core.base import dns_answers
from moorings_core.base.limits import MAX_DNS_TCP_CONNECTIONS, MAX_DNS_TCP_CONNECTIONS_PER_CLIENT, MAX_DNS_WAITING_QUERIES
from moorings_core.base.log import get_logger
from moorings_core.base.tasks import cancel_all
from moorings_core.client.flows.dns_observers import observers

from . import admission, socket_activation, wire
from .acl import ClientAcl, OpenSocket
from .resolver import Resolver
from .tcp_connection import TcpConnection
from .wire import Query, WireError

log = get_logger(__name__)
AT_ONCE = 64
"""Packets that are answered in a row before others on the event loop have their turn: about 1 ms."""
BUFFER = 1 << 20
PORT_TRIES = 16
DRAIN_SECONDS = 5.0
ACCEPT_SECONDS = 0.1
"""asyncio calls the handler of an accepted connection some turns later, and does not show it meanwhile"""


class _Datagrams:
    """Answers packets of one UDP socket: many for each turn of the event loop, which asyncio's own transport does not do."""

    def __init__(self, sock: socket.socket, resolver: Resolver, clients: ClientAcl, tasks: set[asyncio.Task[None]]) -> None:
        self._socket, self._resolver, self._clients, self._tasks = sock, resolver, clients, tasks
        self._loop = asyncio.get_running_loop()
        with contextlib.suppress(OSError):
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, BUFFER)
        self._loop.add_reader(sock, self._read)

    def close(self) -> None:
        """Stop."""
        self._loop.remove_reader(self._socket)
        self._socket.close()

    def _read(self) -> None:
        receive, answer, send, known = self._socket.recvfrom, self._resolver.answer, self._send, self._clients.known.get
        listeners = dns_answers.listeners
        for _ in range(AT_ONCE):
            try:
                data, address = receive(4096)
            except (BlockingIOError, InterruptedError):
                return
            except OSError:
                continue  # an ICMP error for an earlier answer
            try:
                # Most clients are known: one look-up is all that they cost.
                found = answer(data) if known(address[0]) or self._clients.allows(address[0]) else self._resolver.refuse(data)
            except WireError:
                continue
            if isinstance(found, bytes) and address[0] not in listeners:
                send(found, address)
                if observers:
                    admission.observe(found, address[0])
            else:
                self._ask(found, address)

    def _ask(self, query: Query | bytes, address: tuple[str, int]) -> None:
        if len(self._tasks) >= MAX_DNS_WAITING_QUERIES:
            self._send(wire.reply(query, wire.SERVFAIL) if isinstance(query, Query) else wire.failure(query, wire.SERVFAIL), address)
            return
        task = asyncio.ensure_future(self._later(query, address))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    def _send(self, answer: bytes, address: tuple[str, int]) -> None:
        try:  # contextlib.suppress would be a twentieth of a cached answer's time
            self._socket.sendto(answer, address)
        except OSError:  # a full buffer drops, as networks do: the client retries
            pass

    async def _later(self, query: Query | bytes, address: tuple[str, int]) -> None:
        """query: bytes are an answer that is ready, and waits only for the pod network."""
        answer = query if isinstance(query, bytes) else await self._forward(query, address[0])
        await admission.admit(answer, address[0])
        if self._socket.fileno() >= 0:
            self._send(answer, address)

    async def _forward(self, query: Query, client: str) -> bytes:
        try:
            return await self._resolver.forward(query, client)
        except WireError:
            return wire.reply(query, wire.SERVFAIL)


class Server:
    """Listens on addresses at one port, by UDP and TCP."""

    def __init__(self, resolver: Resolver, clients: ClientAcl | None = None) -> None:
        """clients: the allowed clients; None: the machine itself."""
        self._resolver, self._clients = resolver, clients or ClientAcl("DNS", "", (), lambda _: False)
        self._transports: list[_Datagrams] = []
        self._servers: list[asyncio.Server] = []
        self._tasks: set[asyncio.Task[None]] = set()
        self._streams: set[asyncio.Task[None]] = set()
        self._connections: Counter[str] = Counter()
        self.sockets: Sequence[socket.socket] = ()

    async def listen(
        self, addresses: Sequence[str], port: int = 53, *, open_socket: OpenSocket = socket.socket, kept: Sequence[socket.socket] = ()
    ) -> int:
        """Listen at port, or at a free one where it is taken; return which. Raises OSError.

        kept: the sockets of an earlier server, of which those that fit are duplicated.
        """
        kept_ports = {sock.getsockname()[1] for sock in kept}
        for number in (port, *kept_ports, *[0] * PORT_TRIES):
            try:
                sockets = _bind(addresses, number, open_socket, kept)
            except OSError as error:
                if error.errno not in (errno.EADDRINUSE, errno.EACCES):
                    raise
                continue
            await self.serve(sockets)
            return int(sockets[0].getsockname()[1])
        raise OSError(errno.EADDRINUSE, f"no free port for DNS on {', '.join(addresses)}")

    async def serve(self, sockets: Sequence[socket.socket]) -> None:
        """Start to answer on bound sockets."""
        self.sockets = sockets
        for sock in sockets:
            sock.setblocking(False)
            if sock.type == socket.SOCK_DGRAM:
                self._transports.append(_Datagrams(sock, self._resolver, self._clients, self._tasks))
            else:
                self._servers.append(await asyncio.start_server(self._connection, sock=sock))
        dns_answers.servers.add(self)

    async def drain(self) -> None:
        """Leave new queries to another process on the same sockets, finish those under way, and close."""
        loop = asyncio.get_running_loop()
        for sock in self.sockets:
            loop.remove_reader(sock)
        await asyncio.sleep(ACCEPT_SECONDS)
        if pending := self._tasks | self._streams:
            await asyncio.wait(pending, timeout=DRAIN_SECONDS)
        await self.close()

    async def close(self) -> None:
        """Stop listening."""
        dns_answers.servers.discard(self)
        for transport in self._transports:
            transport.close()
        for server in self._servers:
            server.close()
        tasks = [*self._tasks, *self._streams]
        await cancel_all(tasks)

    async def _connection(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        task, client = asyncio.current_task(), str((writer.get_extra_info("peername") or [""])[0])
        if task is None or not client or not self._clients.allows(client) or self._is_full(client):
            writer.close()
            return
        self._connections[client] += 1
        self._streams.add(task)
        try:
            await TcpConnection(self._resolver, reader, writer, client).run()
        finally:
            self._streams.discard(task)
            self._connections[client] -= 1
            if not self._connections[client]:
                del self._connections[client]

    def _is_full(self, client: str) -> bool:
        """Whether a client, or all of them, have as many connections as they may."""
        if len(self._streams) < MAX_DNS_TCP_CONNECTIONS and self._connections[client] < MAX_DNS_TCP_CONNECTIONS_PER_CLIENT:
            return False
        log.debug("too many TCP connections", client=client, its=self._connections[client], all=len(self._streams))
        return True


def _bind(addresses: Sequence[str], port: int, open_socket: OpenSocket, kept: Sequence[socket.socket]) -> list[socket.socket]:
    """Bind UDP and TCP at every address to one port (0: any). Raises OSError."""
    opened: list[socket.socket] = []
    try:
        for address in addresses:
            family = socket.AF_INET6 if ":" in address else socket.AF_INET
            for kind in (socket.SOCK_DGRAM, socket.SOCK_STREAM):
                ready = socket_activation.activated_socket(kind, address, port, kept)
                sock = ready or open_socket(family, kind)
                opened.append(sock)
                if ready:
                    continue
                if family == socket.AF_INET6:
                    sock.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)
                if kind == socket.SOCK_STREAM:
                    sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                sock.bind((address, port))
                port = port or int(sock.getsockname()[1])
    except OSError:
        for sock in opened:
            sock.close()
        raise
    return opened
