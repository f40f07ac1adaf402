"""HTTP requests and responses."""

import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from itertools import accumulate
from typing import cast
from urllib.parse import parse_qsl, unquote

REASONS = {
    101: "Switching Protocols",
    200: "OK",
    201: "Created",
    202: "Accepted",
    304: "Not Modified",
    400: "Bad Request",
    401: "Unauthorized",
    403: "Forbidden",
    404: "Not Found",
    405: "Method Not Allowed",
    406: "Not Acceptable",
    409: "Conflict",
    410: "Gone",
    413: "Request Entity Too Large",
    415: "Unsupported Media Type",
    422: "Unprocessable Entity",
    429: "Too Many Requests",
    431: "Request Header Fields Too Large",
    500: "Internal Server Error",
    502: "Bad Gateway",
    503: "Service Unavailable",
    504: "Gateway Timeout",
}
# Characters of all warnings together, and the length to which each is truncated if there are more
MAX_WARNINGS_LENGTH = 4096
MIN_WARNING_LENGTH = 256

Peer = Mapping[str, tuple[str, ...]]
"""The client certificate's subject: attribute name to values; empty without one"""


Write = Callable[[bytes], bool]
"""Writes a chunk at once and returns True, or returns False if the client is too slow"""
Takeover = Callable[[asyncio.Transport, bytes], Awaitable[None]]
"""Gets the transport and the bytes already read; the new owner sets the transport's protocol and closes it in the end."""


@dataclass(slots=True)
class Request:
    """A request with its whole body. headers are in lower case, the last of a repeated one counts; `repeated` has all of those.

    remote: the address that it comes from. user: the authenticated user's name; "" if there is none.
    """

    method: str
    target: str
    headers: dict[str, str]
    body: bytes
    peer: Peer
    repeated: Mapping[str, Sequence[str]] = field(default_factory=dict)
    remote: str = ""
    user: str = ""
    _query: dict[str, str] | None = None
    _path: str | None = None

    @property
    def path(self) -> str:
        """The path, percent-decoded."""
        if self._path is None:
            raw = self.target.partition("?")[0]
            self._path = unquote(raw) if "%" in raw else raw
        return self._path

    def text(self, name: str) -> str:
        """Return a header as the UTF-8 that Go clients send, "" for none. `headers` has a character for each byte."""
        return _as_text(self.headers.get(name, ""))

    def texts(self, name: str) -> tuple[str, ...]:
        """Return all values of a header, each as `text` does."""
        return tuple(map(_as_text, self.values(name)))

    def values(self, name: str) -> Sequence[str]:
        """Return all values of a header, in their order."""
        return self.repeated.get(name) or ([self.headers[name]] if name in self.headers else [])

    @property
    def query(self) -> dict[str, str]:
        """Query parameters; of a repeated one the first counts."""
        if self._query is None:
            found: dict[str, str] = {}
            text = self.target.partition("?")[2]
            for name, value in parse_qsl(text, keep_blank_values=True) if text else ():
                found.setdefault(name, value)
            self._query = found
        return self._query

    def every(self, name: str) -> list[str]:
        """Return all values of a query parameter, in their order."""
        return [value for given, value in parse_qsl(self.target.partition("?")[2], keep_blank_values=True) if given == name]


@dataclass(slots=True)
class Response:
    """A response: a body, or a stream of chunks, or a takeover of the connection after the head has been sent.

    headers: content-length only for a response to HEAD (RFC 9110 section 8.6).

    push: receives a function that writes a chunk at once, for use while the stream is idle; waking a stream takes longer.
    """

    status: int = 200
    body: bytes = b""
    headers: dict[str, str] = field(default_factory=dict)
    stream: AsyncIterator[bytes] | None = None
    takeover: Takeover | None = None
    push: Callable[[Write], None] | None = None
    warnings: tuple[str, ...] = ()
    repeated: tuple[tuple[str, str], ...] = ()
    """Repeated headers, such as Set-Cookie"""


Handler = Callable[[Request], Awaitable[Response]]
FastPath = Callable[[Request], Response | None]
"""Answers a request without waiting (fast path), or returns None: the handler answers"""


def head(response: Response, *, close: bool) -> bytes:
    """Return the status line and headers."""
    lines = [f"HTTP/1.1 {response.status} {REASONS.get(response.status, 'Unknown')}"]
    lines += [f"{name}: {value}" for name, value in response.headers.items()]
    lines += [f"{name}: {value}" for name, value in response.repeated]
    lines += [f"Warning: {warning_value(text)}" for text in response.warnings]
    if response.stream is not None:
        lines.append("Transfer-Encoding: chunked")
    elif response.takeover is None and response.status != 204 and "content-length" not in response.headers:
        lines.append(f"Content-Length: {len(response.body)}")
    if close and response.takeover is None:
        lines.append("Connection: close")
    return "\r\n".join(lines).encode("latin-1", "replace") + b"\r\n\r\n"


def limit_warnings(warnings: Sequence[str]) -> tuple[str, ...]:
    """Return the warnings to send: without duplicates, truncated if they are too long together. Source: endpoints/filters/warning.go."""
    once = tuple(dict.fromkeys(warnings))
    if sum(map(len, once)) <= MAX_WARNINGS_LENGTH:
        return once
    short = [text[:MIN_WARNING_LENGTH] for text in once]
    return tuple(text for text, before in zip(short, accumulate(map(len, short), initial=0), strict=False) if before < MAX_WARNINGS_LENGTH)


def warning_value(text: str) -> str:
    """Return the value of a Warning header. Source: RFC 7234 section 5.5."""
    return f'299 - "{_quoted(text)}"'


def _quoted(text: str) -> str:
    """Return a warning as a header's quoted string; a client's own words may stand in it, and nothing in them may end the header."""
    plain = "".join(c if c.isprintable() else " " for c in text)
    return plain.replace("\\", "\\\\").replace('"', '\\"').encode().decode("latin-1")


def refusal(status: int, text: str) -> Response:
    """Return the response to a request that is refused before a handler sees it."""
    reason = {413: "RequestEntityTooLarge", 400: "BadRequest", 429: "TooManyRequests"}.get(status, "")
    body = {"kind": "Status", "apiVersion": "v1", "status": "Failure", "message": text, "reason": reason, "code": status}
    headers = {"Content-Type": "application/json"} | ({"Retry-After": "1"} if status == 429 else {})
    return Response(status, json.dumps(body).encode(), headers)


def subject_of(certificate: Mapping[str, object] | None) -> Peer:
    """Return the subject of a client's certificate, as the ssl module gives it; empty without one."""
    found: dict[str, tuple[str, ...]] = {}
    for part in cast("tuple[tuple[tuple[str, str], ...], ...]", (certificate or {}).get("subject", ())):
        for name, value in part:
            found[name] = (*found.get(name, ()), value)
    return found


def _as_text(value: str) -> str:
    """Python's clients send Latin-1, which is left as it is."""
    try:
        return value if value.isascii() else value.encode("latin-1").decode()
    except UnicodeError:
        return value
