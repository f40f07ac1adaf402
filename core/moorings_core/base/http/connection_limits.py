"""Connection limits: bounds the connections and unfinished bodies of one server, and closes some if there are too many.

Connections without credentials are closed first, the oldest before the others; authenticated ones are limited per user.
"""

import resource
import time
from collections import Counter
from typing import Any, Protocol

from moorings_core.base.limits import (
    MAX_CLIENT_SHARE,
    MAX_HANDSHAKES,
    MAX_UNAUTHENTICATED_CONNECTIONS,
    MAX_UNFINISHED_BODY_BYTES,
    RESERVED_DESCRIPTORS,
)
from moorings_core.base.log import get_logger

log = get_logger(__name__)
LOG_SECONDS = 10.0
REFUSED = 32
"""Refused connections that stay open until their clients have read the error"""
SPARED_SECONDS = 5.0
"""A connection that is younger is not closed for a newer one: its client may be about to send a token"""
HANDSHAKE_SECONDS = 10.0
"""The same for a TLS handshake: later its client has given up. Source: client-go transport/cache.go, TLSHandshakeTimeout"""


class TrackedConnection(Protocol):
    """Interface of a connection."""

    @property
    def busy(self) -> bool:
        """Whether a request of it is being answered."""

    def drop(self) -> None:
        """Close it at once."""

    def refuse_body(self) -> None:
        """Refuse the request whose body is under way."""


class OpenConnection(Protocol):
    """What a server does with its connections, of either version of HTTP."""

    def distrust(self, issuers: frozenset[Any]) -> None:
        """Close it if the client's certificate is of one of these CAs."""

    def close_if_late(self, now: float) -> None:
        """Close it if a deadline has passed."""

    def close(self) -> None:
        """Hang up."""


class ConnectionLimits:
    """The connections of one server."""

    def __init__(self) -> None:
        self._opening: dict[TrackedConnection, float] = {}
        self._unauthenticated: dict[TrackedConnection, float] = {}
        self._users: dict[object, str] = {}
        self._counts: Counter[str] = Counter()
        self._refused: dict[TrackedConnection, None] = {}
        self._bodies: dict[TrackedConnection, int] = {}
        self._held = 0
        self._logged: dict[str, tuple[float, int]] = {}

    def accepted(self, client: TrackedConnection) -> None:
        """Count a new connection, whose TLS handshake is still to come."""
        self._opening[client] = time.monotonic()

    def opened(self, client: TrackedConnection) -> None:
        """Record the end of a TLS handshake; the connection is unauthenticated from then on."""
        self._opening.pop(client, None)
        self._unauthenticated[client] = time.monotonic()

    def authenticated(self, client: TrackedConnection, user: str) -> bool:
        """Record the user of a connection; return whether the user may have one more."""
        self._unauthenticated.pop(client, None)
        return self.take_share(client, user)

    def take_share(self, client: object, user: str) -> bool:
        """Count a connection or an HTTP/2 stream for a user; return whether the user may have one more."""
        self._users[client] = user
        self._counts[user] += 1
        most = int(MAX_CLIENT_SHARE * descriptor_limit())
        if self._counts[user] <= most:
            return True
        self.warn("too many connections of one user", user=user, most=most)
        return False

    def gone(self, client: TrackedConnection) -> None:
        """Forget a connection."""
        self._opening.pop(client, None)
        self._unauthenticated.pop(client, None)
        self._refused.pop(client, None)
        self.body_ended(client)
        self.release_share(client)

    def release_share(self, client: object) -> None:
        """Stop counting a connection or a stream for its user."""
        user = self._users.pop(client, None)
        if user is not None:
            self._counts[user] -= 1
            if not self._counts[user]:
                del self._counts[user]

    def refused(self, client: TrackedConnection) -> None:
        """Keep a refused connection for a moment, so that its client can read the error; only the latest stay."""
        self._refused[client] = None
        if len(self._refused) > REFUSED:
            oldest = next(iter(self._refused))
            del self._refused[oldest]
            oldest.drop()

    def body_grew(self, client: TrackedConnection, size: int) -> None:
        """Record the size of an unfinished body; if all together exceed the limit, the slowest are refused."""
        self._held += size - self._bodies.get(client, 0)
        self._bodies[client] = size
        while self._held > MAX_UNFINISHED_BODY_BYTES:
            oldest = next(iter(self._bodies))
            self.warn("unfinished request bodies take too much memory", most=MAX_UNFINISHED_BODY_BYTES)
            self.body_ended(oldest)
            oldest.refuse_body()

    def body_ended(self, client: TrackedConnection) -> None:
        """Record that the memory of a body is free again."""
        self._held -= self._bodies.pop(client, 0)

    def has_room(self) -> bool:
        """Return whether one more connection can be accepted, if necessary in place of the oldest unauthenticated one.

        After a restart the connections of all nodes come at once: a young one is not closed, and others wait in the kernel.
        """
        if len(self._opening) >= MAX_HANDSHAKES:
            self.warn("too many TLS handshakes", most=MAX_HANDSHAKES)
            return _drop(self._opening, 1, time.monotonic() - HANDSHAKE_SECONDS) > 0
        if len(self._unauthenticated) >= MAX_UNAUTHENTICATED_CONNECTIONS:
            self.warn("too many connections without credentials", most=MAX_UNAUTHENTICATED_CONNECTIONS)
            return _drop(self._unauthenticated, 1, time.monotonic() - SPARED_SECONDS) > 0
        return True

    def drop_idle(self, most: int) -> int:
        """Close the oldest idle connections without credentials; return how many."""
        late = time.monotonic() - SPARED_SECONDS
        return _drop(self._unauthenticated, most, late) or _drop(self._opening, most, late)

    def warn(self, event: str, **fields: object) -> None:
        """Log an event that clients can cause at will, rate-limited: every 10 s at most, with its count."""
        now = time.monotonic()
        since, times = self._logged.get(event, (-LOG_SECONDS, 0))
        if now - since < LOG_SECONDS:
            self._logged[event] = since, times + 1
            return
        self._logged[event] = now, 0
        log.warning(event, times=times + 1, **fields)


def _drop(clients: dict[TrackedConnection, float], most: int, late: float) -> int:
    """Close the first of some connections that are older than a minimum age and have no request in progress."""
    found: list[TrackedConnection] = []
    for client, since in clients.items():
        if since > late or len(found) == most:
            break
        if not client.busy:
            found.append(client)
    for client in found:
        del clients[client]
        client.drop()
    return len(found)


def descriptor_limit() -> int:
    """Return how many file descriptors clients' connections may take. Source: getrlimit(2), RLIMIT_NOFILE."""
    return max(resource.getrlimit(resource.RLIMIT_NOFILE)[0] - RESERVED_DESCRIPTORS, 1)
