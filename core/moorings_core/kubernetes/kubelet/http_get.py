"""The request of an httpGet handler, as the kubelet sends it: straight to the pod, any certificate accepted.

A redirect on the same host is followed. What a user wrote stays a path and header values: line ends are escaped or refused.
Source: upstream's pkg/probe/http; Go's net/url (escaping) and net/http (redirects, checks of headers).
"""

import asyncio
import os
import re
import string
from collections.abc import Iterable, Mapping
from typing import NamedTuple
from urllib.parse import SplitResult, quote, urljoin, urlsplit

from moorings_core.client.transport import Connection, ConnectionBroken, Endpoint, Response, any_certificate
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object

MAX_REQUESTS = 10
MAX_BODY = 10 * 1024
REDIRECTS = frozenset({301, 302, 303, 307, 308})
PORTS = {"http": 80, "https": 443}
# What may stand in a path or query as it is.
IN_PATH = "%/!$&'()*+,;=:@[]~"
IN_QUERY = string.punctuation

CONTROL = re.compile(r"[\x00-\x1f\x7f]")
NOT_IN_VALUE = re.compile(r"[\x00-\x08\x0a-\x1f\x7f]")
NOT_AN_ESCAPE = re.compile(r"%(?![0-9A-Fa-f]{2})")
NOT_SENT = frozenset({"Host", "Content-Length", "Transfer-Encoding", "Trailer", "Connection"})
"""Headers of the connection, which a handler can't set."""


class RequestError(MooringsError):
    """There was no answer to the request, or it could not be sent."""


class BodyError(MooringsError):
    """An answer came, but not the whole of it: neither a success nor a failure."""


class Reply(NamedTuple):
    """The last answer: its status and the begin of its body."""

    status: int
    body: bytes


async def get(action: Object, host: str, port: int, purpose: str, seconds: float | None = None) -> Reply:
    """Send the request of an httpGet action and follow its redirects. purpose: "probe" or "lifecycle".

    Raises RequestError, BodyError, and TimeoutError where no answer came within the given seconds.
    """
    end = None if seconds is None else asyncio.get_running_loop().time() + seconds
    url = f"{action.get('scheme', 'HTTP').lower()}://{joined(host, port)}{target(action.get('path') or '/')}"
    async with asyncio.timeout_at(end):
        response = await _last_response(url, headers(action.get("httpHeaders") or (), purpose))
    try:
        async with asyncio.timeout_at(end):
            return Reply(response.status, await _start_of_body(response))
    except (TimeoutError, ConnectionBroken) as error:
        raise BodyError(f'Get "{url}": the answer ended before its body did: {str(error) or "timed out"}') from error
    finally:
        response.connection.writer.close()


def target(path: str) -> str:
    """Return the path and query of a request for what a user wrote as the path."""
    if CONTROL.search(path) or NOT_AN_ESCAPE.search(path):  # no URL by Go's rules: then all of it is a path
        return "/" + quote(path.removeprefix("/"), safe=IN_PATH.replace("%", ""))
    return _target(urlsplit(path))


def headers(given: Iterable[Object], purpose: str) -> dict[str, str]:
    """Return the headers that a handler asks for, by their canonical names. Raises RequestError."""
    found: dict[str, str] = {}
    for header in given:
        name, value = "-".join(part.capitalize() for part in header["name"].split("-")), header.get("value") or ""
        if NOT_IN_VALUE.search(value):
            raise RequestError(f'net/http: invalid header field value for "{name}"')
        found[name] = f"{found[name]}, {value.strip()}" if name in found else value.strip()
    found = {"User-Agent": f"kube-{purpose}/1.37", "Accept": "*/*"} | found
    return {name: value.encode().decode("latin-1") for name, value in found.items() if value or name not in ("Accept", "User-Agent")}


def joined(host: str, port: int) -> str:
    """Return an address with its port."""
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


def refusal(host: str, port: int, error: Exception) -> str:
    """Return the text of a connection error, as upstream's probes have it."""
    number = getattr(error, "errno", None)
    return f"dial tcp {joined(host, port)}: connect: {os.strerror(number).lower() if number and number > 0 else error}"


async def _last_response(first: str, given: Mapping[str, str]) -> Response:
    """Follow redirects as long as they stay on the host. Raises RequestError."""
    url, host = first, given.get("Host", "")
    for _ in range(MAX_REQUESTS):
        response = await _exchange(url, host, given)
        location = response.headers.get("location", "")
        if response.status not in REDIRECTS or not location:
            return response
        try:
            following = urlsplit(urljoin(url, location))
            if following.hostname != urlsplit(first).hostname:
                return response
            port = following.port or PORTS[following.scheme]
        except (ValueError, KeyError) as error:
            response.connection.close()
            raise RequestError(f'Get "{location}": invalid URL: {error}') from error
        response.connection.writer.close()
        host = "" if urlsplit(location).scheme else given.get("Host", "")
        url = f"{following.scheme}://{joined(following.hostname or '', port)}{_target(following)}"
    raise RequestError(f'Get "{url}": stopped after {MAX_REQUESTS} redirects')


async def _exchange(url: str, host: str, given: Mapping[str, str]) -> Response:
    """Send one request on a connection of its own. Raises RequestError."""
    parts = urlsplit(url)
    name, port = parts.hostname or "", parts.port or PORTS[parts.scheme]
    try:
        connection = await Connection.open(Endpoint(name, port, any_certificate if parts.scheme == "https" else None))
    except (OSError, UnicodeError) as error:
        raise RequestError(f'Get "{url}": {refusal(name, port, error)}') from error
    sent = {"Host": host or parts.netloc, **{k: v for k, v in given.items() if k not in NOT_SENT}, "Connection": "close"}
    try:
        return await connection.exchange("GET", _target(parts), sent, b"")
    except ConnectionBroken as error:
        connection.close()
        raise RequestError(f'Get "{url}": {error}') from error
    except BaseException:
        connection.close()
        raise


async def _start_of_body(response: Response) -> bytes:
    body = b""
    async for chunk in response.chunks():
        body += chunk
        if len(body) >= MAX_BODY:
            break
    return body[:MAX_BODY]


def _target(parts: SplitResult) -> str:
    query = f"?{quote(parts.query, safe=IN_QUERY)}" if parts.query else ""
    return "/" + quote(parts.path.removeprefix("/"), safe=IN_PATH) + query
