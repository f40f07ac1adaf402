"""Requests and responses as header fields. Source: RFC 9113 sections 8.2 and 8.3."""

import re
from collections.abc import Iterable, Sequence

from moorings_core.base.http.message import Peer, Request, Response, warning_value

Field = tuple[str, str]
NAME = re.compile(r"[!#$%&'*+\-.^_`|~0-9a-z]+")
VALUE = re.compile(r"(?![\t ])[\t\x20-\x7e\x80-\xff]*(?<![\t ])")
PATH = re.compile(r"/[\x21-\x7e\x80-\xff]*")
PSEUDO_HEADERS = frozenset({":method", ":scheme", ":authority", ":path"})
CONNECTION_SPECIFIC = frozenset({"connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"})
METHODS = ("GET", "HEAD")


def decoded(fields: Iterable[tuple[bytes, bytes]]) -> list[Field]:
    """Return received fields as text, in Latin-1 as by HTTP/1.1."""
    return [(name.decode("latin-1"), value.decode("latin-1")) for name, value in fields]


def encoded(fields: Iterable[Field]) -> list[tuple[bytes, bytes]]:
    """Return fields as they are sent."""
    return [(name.encode("latin-1", "replace"), value.encode("latin-1", "replace")) for name, value in fields]


def size_of(field: Field) -> int:
    """Return what a field counts toward the limit on headers (section 6.5.2)."""
    return len(field[0]) + len(field[1]) + 32


def is_served(fields: Sequence[Field]) -> bool:
    """Return whether a request's method is one that is served by HTTP/2."""
    return all(value in METHODS for name, value in fields if name == ":method")


def request_of(fields: Sequence[Field], peer: Peer, remote: str) -> Request | None:
    """Return a request without a body as handlers get it by HTTP/1.1; None if it is malformed."""
    pseudo = {name: value for name, value in fields if name in PSEUDO_HEADERS}
    regular = fields[len(pseudo) :]
    if not (":method" in pseudo and ":scheme" in pseudo and PATH.fullmatch(pseudo.get(":path", ""))):
        return None
    if not all(VALUE.fullmatch(value) for _, value in fields) or not all(map(_is_allowed, regular)):
        return None
    values: dict[str, list[str]] = {}
    for name, value in regular:
        values.setdefault(name, []).append(value)
    if ":authority" in pseudo:
        values["host"] = [pseudo[":authority"]]
    if "cookie" in values:
        values["cookie"] = ["; ".join(values["cookie"])]
    headers, repeated = {name: each[-1] for name, each in values.items()}, {name: each for name, each in values.items() if len(each) > 1}
    return Request(pseudo[":method"], pseudo[":path"], headers, b"", peer, repeated, remote)


def fields_of(response: Response) -> list[Field]:
    """Return the head of a response."""
    fields = [(name.lower(), value) for name, value in (*response.headers.items(), *response.repeated)]
    fields += [("warning", warning_value(text)) for text in response.warnings]
    if response.stream is None and response.status != 204 and "content-length" not in response.headers:
        fields.append(("content-length", str(len(response.body))))
    return [(":status", str(response.status)), *(field for field in fields if field[0] not in CONNECTION_SPECIFIC)]


def _is_allowed(field: Field) -> bool:
    name, value = field
    if not NAME.fullmatch(name) or name in CONNECTION_SPECIFIC:
        return False
    return value == {"te": "trailers", "content-length": "0"}.get(name, value)
