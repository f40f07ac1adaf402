"""What a load asks of whom: a URL and its options, checked. Pure. Source: RFC 3986; RFC 4501 for dns:; RFC 9110, 5, for headers."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from urllib.parse import SplitResult, quote, urlsplit

import dns.exception
import dns.message

from moorings_labs.instruments.errors import BadArgument

DEFAULT_PORTS = {"http": 80, "https": 443, "tcp": 0, "udp": 0, "echo": 0, "dns": 53}
FORMS = "http[s]://HOST[:PORT]/PATH, tcp://HOST:PORT, udp://HOST:PORT, echo://HOST:PORT or dns://[SERVER]/NAME[?type=TYPE]"
MAX_TEXT = 8192
"""Characters of a URL, and of all headers"""
MAX_PAYLOAD = 65_507
"""What fits into a UDP datagram"""
HEADER_NAME = re.compile(r"[\w!#$%&'*+.^`|~-]+", re.ASCII)


@dataclass(frozen=True, slots=True)
class Target:
    """A server and the request for it."""

    scheme: str
    host: str
    """an address by the time a client gets it"""
    port: int
    request: bytes = b""
    expect: bytes = b""
    keep_alive: bool = False
    name: str = ""
    """dns: what is asked for; https: the server's name"""
    record_type: str = "A"


def parse(
    url: str, *, headers: Mapping[str, str] | None = None, payload: bytes | str = b"", expect: bytes | str = b"", keep_alive: bool = False
) -> Target:
    """Return the target of a URL. Raises BadArgument."""
    parts, port = _split(url)
    host = parts.hostname or ""
    payload = _encoded(payload)
    expect = _encoded(expect)
    if max(len(payload), len(expect)) > MAX_PAYLOAD:
        raise BadArgument(f"payload and expect may have at most {MAX_PAYLOAD} bytes each")
    if parts.scheme in ("http", "https"):
        fields = {"host": parts.netloc, "user-agent": "moorings-load", "connection": "keep-alive" if keep_alive else "close"}
        fields |= {name.lower(): value for name, value in (headers or {}).items()}
        name = re.sub(r":\d+$", "", fields["host"]).strip("[]")
        return Target(parts.scheme, host, port, _http_request(parts, fields, payload), expect, keep_alive, name)
    if headers:
        raise BadArgument(f"headers are for HTTP, not for {url}")
    if keep_alive and parts.scheme in ("tcp", "echo"):
        raise BadArgument(f"keep-alive is for HTTP, UDP and DNS, not for {url}; echo://HOST:PORT always keeps its connection")
    if expect and parts.scheme == "echo":
        raise BadArgument(f"expect is not for {url}, which expects what it has sent")
    if parts.scheme != "dns":
        return Target(parts.scheme, host, port, payload or (b"moorings\n" if parts.scheme == "udp" else b""), expect, keep_alive)
    if payload or expect:
        raise BadArgument(f"payload and expect are for HTTP, TCP and UDP, not for {url}")
    record_type = parts.query.removeprefix("type=") or "A"
    try:
        dns.message.make_query(parts.path[1:], record_type)
    except (dns.exception.DNSException, ValueError) as error:
        raise BadArgument(f"{url}: {error} Write dns://[SERVER]/NAME[?type=TYPE]") from None
    return Target("dns", host, port, keep_alive=keep_alive, name=parts.path[1:], record_type=record_type)


def _encoded(text: bytes | str) -> bytes:
    return text.encode(errors="surrogateescape") if isinstance(text, str) else text


def _split(url: str) -> tuple[SplitResult, int]:
    if len(url) > MAX_TEXT or not url.isprintable():
        raise BadArgument(f"a URL has at most {MAX_TEXT} characters, and no control characters")
    error = BadArgument(f"{url!r} is not one of {FORMS}")
    try:
        parts = urlsplit(url)
        default_port = DEFAULT_PORTS[parts.scheme]
        port = default_port if parts.port is None else parts.port
    except (ValueError, KeyError):
        raise error from None
    has_subject = re.fullmatch(r"/[^/]+", parts.path) if parts.scheme == "dns" else parts.hostname
    has_stray_path = not default_port and (parts.path.strip("/") or parts.query)
    if not port or not has_subject or has_stray_path or "@" in parts.netloc:
        raise error
    return parts, port


def _http_request(parts: SplitResult, fields: dict[str, str], payload: bytes) -> bytes:
    for name, value in fields.items():
        if not HEADER_NAME.fullmatch(name) or not value.isprintable():
            raise BadArgument(f"header {name!r}: the name must be one word, and the value one line")
    length = {"content-length": str(len(payload))} if payload else {}
    lines = "".join(f"{name.title()}: {value}\r\n" for name, value in (fields | length).items())
    if len(lines) > MAX_TEXT:
        raise BadArgument(f"headers may have at most {MAX_TEXT} characters in all")
    path = quote((parts.path or "/") + (parts.query and f"?{parts.query}"), safe="%/?:@!$&'()*+,;=[]")
    return f"{'POST' if payload else 'GET'} {path} HTTP/1.1\r\n{lines}\r\n".encode() + payload
