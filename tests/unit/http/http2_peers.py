"""A server with HTTP/2 on loopback whose responses a test controls, and a client of it on the package `h2`."""

import asyncio
import ssl
from collections import defaultdict, deque
from contextlib import asynccontextmanager

from h2 import events
from h2.config import H2Configuration
from h2.connection import H2Connection

from moorings_core.base import patience
from moorings_core.base.http.message import Response
from moorings_core.base.http.server import HttpServer
from moorings_core.base.http.tls import serving_context
from moorings_core.base.pki.authority import Authority
from moorings_core.client import kubeconfig

LARGE = bytes(range(256)) * 4096


class Served:
    """/large has 1 MiB, /endless no end, /hang no response; a watch sends what is put into `events`, until None."""

    def __init__(self, directory, *, http2=True):
        self.directory, self.http2, self.authority = directory, http2, Authority.create(directory.name)
        directory.mkdir(exist_ok=True)
        (directory / "ca.crt").write_bytes(self.authority.cert_pem)
        self.authority.issue("server", hosts=["127.0.0.1"]).write(directory, "server")
        self.server, self.port = HttpServer(self.answer), 0
        self.requests, self.events, self.pushes, self.responses = [], defaultdict(asyncio.Queue), {}, {}
        self.running = self.produced = 0

    async def __aenter__(self):
        self.port = await self.server.start("127.0.0.1", self.port, self.context())
        return self

    async def __aexit__(self, *error):
        for connection in list(self.server._connections):
            connection.drop()
        await self.server.close()
        await asyncio.sleep(0)

    def context(self, trusted=None):
        context = serving_context(trusted or self.directory / "ca.crt", http2=self.http2)
        context.load_cert_chain(self.directory / "server.crt", self.directory / "server.key")
        return context

    def credentials(self, user="ann"):
        files = self.authority.issue(user).write(self.directory, user) if user else ()
        pems = [kubeconfig.Pem(str(file)) for file in (self.directory / "ca.crt", *files)]
        return kubeconfig.Credentials(f"https://127.0.0.1:{self.port}", *pems)

    @property
    def versions(self):
        """The version of HTTP of each open connection."""
        return sorted("2" if "http2" in type(each).__module__ else "1.1" for each in self.server._connections)

    async def answer(self, request):
        self.requests.append(request)
        request.user = request.headers.get("authorization", "").removeprefix("Bearer ")
        if request.path in self.responses:
            return self.responses[request.path]()
        if request.path == "/hang":
            async for _ in self.follow(request.path):
                pass
        if request.path == "/endless":
            return Response(stream=self.endless())
        if "watch" in request.query:
            return Response(stream=self.follow(request.path), push=lambda write: self.pushes.update({request.path: write}))
        return Response(200, LARGE if request.path == "/large" else b"{}")

    async def follow(self, path):
        self.running += 1
        try:
            while (event := await self.events[path].get()) is not None:
                yield event
        finally:
            self.running -= 1

    async def endless(self):
        while True:
            self.produced += 10_000
            yield bytes(10_000)


class H2Client:
    """Acknowledges data only of the streams that `body` reads."""

    def __init__(self, reader, writer):
        self.reader, self.writer, self.events = reader, writer, defaultdict(deque)
        self.h2 = H2Connection(
            H2Configuration(header_encoding="latin-1", validate_outbound_headers=False, normalize_outbound_headers=False)
        )
        self.h2.initiate_connection()
        self.h2.increment_flow_control_window(2**30)

    def request(self, path, *headers, method="GET", end=True):
        stream = self.h2.get_next_available_stream_id()
        self.h2.send_headers(stream, [(":method", method), (":scheme", "https"), (":authority", "api"), (":path", path), *headers], end)
        return stream

    def flush(self):
        self.writer.write(self.h2.data_to_send())

    async def next(self, stream, kind=events.Event):
        """Return the next event of a kind on a stream; 0: on the connection."""
        async with patience.timeout(10):
            while True:
                while self.events[stream]:
                    if isinstance(event := self.events[stream].popleft(), kind):
                        return event
                self.flush()
                data = await self.reader.read(65536)
                assert data, "the server has hung up"
                for event in self.h2.receive_data(data):
                    self.events[getattr(event, "stream_id", 0)].append(event)

    async def head(self, stream):
        return (await self.next(stream, events.ResponseReceived)).headers

    async def body(self, stream):
        found = b""
        while isinstance(event := await self.next(stream, events.DataReceived | events.StreamEnded), events.DataReceived):
            found += event.data
            self.h2.acknowledge_received_data(event.flow_controlled_length, stream)
        return found

    async def reset_code(self, stream):
        return (await self.next(stream, events.StreamReset)).error_code


@asynccontextmanager
async def connected(served, user="ann", protocols=("h2",)):
    context: ssl.SSLContext = kubeconfig.tls_context(served.credentials(user))
    context.set_alpn_protocols(protocols)
    reader, writer = await asyncio.open_connection("127.0.0.1", served.port, ssl=context)
    try:
        yield H2Client(reader, writer)
    finally:
        writer.transport.abort()
        await asyncio.sleep(0)


async def until(condition):
    async with patience.timeout(10):
        while not condition():
            await asyncio.sleep(0.002)
