"""The HTTP/2 connection that a client's lists and watches share; there is a second one only when the first is full or retired.

Its handshake offers only `h2`, because moorings' server prefers HTTP/1.1. Where HTTP/2 is not to be had, as from a foreign server or
through a proxy that ends TLS, the caller gets None and uses HTTP/1.1.
"""

import asyncio
import ssl
from collections.abc import Mapping
from typing import cast

from moorings_core.base.http.http2.fields import Field, size_of
from moorings_core.base.limits import MAX_HTTP2_HEADER_BYTES

from . import transport
from .http2_connection import Http2Connection, Stream, Unprocessed
from .transport import ConnectionBroken, Endpoint

DECLINED_SECONDS = 300.0
"""How long a server that does not speak HTTP/2 is not asked again"""


class Http2Pool:
    """The connections to one endpoint, whose TLS context offers `h2`."""

    def __init__(self, endpoint: Endpoint) -> None:
        self._endpoint = endpoint
        self._open: list[Http2Connection] = []
        self._opening: asyncio.Task[bool | OSError] | None = None
        self._declined_until = 0.0
        self._closed = False

    async def get(self, target: str, headers: Mapping[str, str]) -> Stream | None:
        """Return the response to a GET once its head is there; None: ask by HTTP/1.1. Raises OSError, InvalidRequest.

        As in `transport.Pool`, a connection that was open before and turns out dead is replaced once.
        """
        fields = _fields(target, headers)
        if self._endpoint.tls is None or sum(map(size_of, fields)) > MAX_HTTP2_HEADER_BYTES:
            return None
        for may_repeat in (True, False):
            known = list(self._open)
            if (connection := await self._connection()) is None:
                return None
            try:
                return await connection.get(fields)
            except Unprocessed:
                continue
            except ConnectionBroken:
                if not (connection.faulty or (may_repeat and connection.closed and connection in known)):
                    raise
        return None

    def retire(self) -> None:
        """Use none of the present connections for another request; one that is being opened begins again."""
        if self._opening is not None:
            self._opening.cancel()
            self._opening = None
        for connection in self._open:
            connection.retire()

    def move_to(self, endpoint: Endpoint) -> None:
        """Close all connections, and make new ones to another endpoint."""
        self._drop_all()
        self._endpoint, self._declined_until = endpoint, 0.0

    async def close(self) -> None:
        """Close every connection."""
        self._closed, opening = True, self._opening
        self._drop_all()
        if opening is not None:
            await asyncio.wait([opening])
        await asyncio.sleep(0)  # a transport closes its socket in the next turn

    def _drop_all(self) -> None:
        self.retire()
        while self._open:
            self._open.pop().close()

    async def _connection(self) -> Http2Connection | None:
        """Return a connection with room for a request. All who wait for one share an attempt, which outlives each of them."""
        while not self._closed:
            if any(connection.faulty for connection in self._open):
                self._decline()
            self._open = [connection for connection in self._open if not connection.closed]
            if found := next((connection for connection in self._open if connection.has_room), None):
                return found
            if asyncio.get_running_loop().time() < self._declined_until or not await self._attempt():
                return None
        raise ConnectionBroken("client is closed")

    async def _attempt(self) -> bool:
        """Return False if HTTP/1.1 has to be used. Raises OSError."""
        if self._opening is None or self._opening.done():
            self._opening = asyncio.create_task(self._connect())
        await asyncio.wait([opening := self._opening])
        outcome = opening.cancelled() or opening.result()
        if isinstance(outcome, OSError):
            raise type(outcome)(*outcome.args)  # one object would collect the tracebacks of all who wait
        return outcome

    async def _connect(self) -> bool | OSError:
        """Return whether there is a new connection, or an error that HTTP/1.1 would meet too."""
        try:
            async with asyncio.timeout(transport.CONNECT_TIMEOUT):
                connection = await _open(self._endpoint)
        except ssl.SSLCertVerificationError as error:
            return error
        except (ssl.SSLError, ConnectionResetError) as error:  # some proxies end the handshake without saying why
            if "no application protocol" in str(error):  # RFC 7301 section 3.2; Python 3.11 has no `reason` for this alert
                self._decline()
            return False
        except OSError as error:
            return error
        if connection is None:
            self._decline()
            return False
        self._open.append(connection)
        return connection.has_room

    def _decline(self) -> None:
        self._declined_until = asyncio.get_running_loop().time() + DECLINED_SECONDS


class _Negotiation(asyncio.Protocol):
    """Hands a connection over as soon as the server has selected HTTP/2: its settings may come with the end of the handshake."""

    connection: Http2Connection | None = None

    def connection_made(self, made: asyncio.BaseTransport) -> None:
        if made.get_extra_info("ssl_object").selected_alpn_protocol() == "h2":
            transport.detect_dead_peers(made.get_extra_info("socket"))
            self.connection = Http2Connection(cast("asyncio.Transport", made))
            made.set_protocol(self.connection)
        else:
            cast("asyncio.Transport", made).abort()


async def _open(endpoint: Endpoint) -> Http2Connection | None:
    """Return a connection whose server has sent its settings or hung up; None if it has not selected HTTP/2. Raises OSError."""
    assert endpoint.tls is not None
    loop, negotiation, name = asyncio.get_running_loop(), _Negotiation(), endpoint.server_name or endpoint.host
    try:
        await loop.create_connection(lambda: negotiation, endpoint.host, endpoint.port, ssl=endpoint.tls(), server_hostname=name)
        if negotiation.connection is not None:
            await negotiation.connection.settled.wait()
    except BaseException:
        if negotiation.connection is not None:
            negotiation.connection.close()
        raise
    return negotiation.connection


def _fields(target: str, headers: Mapping[str, str]) -> list[Field]:
    """Raises InvalidRequest."""
    transport.request_head("GET", target, headers.items())
    named = {name.lower(): value.strip(" \t") for name, value in headers.items()}
    return [(":method", "GET"), (":scheme", "https"), (":authority", named.pop("host")), (":path", target), *named.items()]
