"""Response encoding: protobuf for clients that accept nothing else, YAML, indented JSON for curl and browsers, gzip for long responses.

Source: apiserver pkg/endpoints/handlers/negotiation, responsewriters/writers.go; apimachinery pkg/runtime/serializer/protobuf.
"""

from __future__ import annotations

import asyncio
import gzip
import sys
from collections.abc import AsyncIterator
from contextlib import aclosing
from typing import Any, cast

import orjson
import yaml

from moorings_core.base.http.message import Handler, Request, Response
from moorings_core.base.limits import MAX_OBJECT_BYTES
from moorings_core.base.scheme import protobuf_encoding
from moorings_core.base.scheme.kinds import Scheme
from moorings_core.kubernetes.api.formats import json_body
from moorings_core.kubernetes.api.requests.request_info import find, parse
from moorings_core.ports.objects import Object

from .codec import JSON, PROTOBUF

MIN_GZIP_BYTES = 128 * 1024
"""Responses of this many bytes are compressed if the client accepts gzip"""
GZIP_LEVEL = 1
STREAM = f"{PROTOBUF};stream=watch"
YAML = "application/yaml"
BROWSERS = ("curl", "Wget", "Mozilla/5.0")


class ResponseEncoder:
    """A handler that encodes responses as the client accepts them; inflight: how many (reading, writing) requests are in flight."""

    def __init__(self, handler: Handler, scheme: Scheme) -> None:
        self._handler, self._scheme = handler, scheme
        self.inflight = [0, 0]

    async def __call__(self, request: Request) -> Response:
        """Answer a request."""
        writes, accept = request.method not in ("GET", "HEAD"), request.headers.get("accept", "")
        self.inflight[writes] += 1
        try:
            if PROTOBUF in accept and self._reads_protobuf_alone(request, accept):
                request.headers["accept"] = accept.replace(PROTOBUF, JSON)
                response = await _as_protobuf(await self._handler(request))
            else:
                response = await self._for_people(request, accept)
            if len(response.body) > MIN_GZIP_BYTES and _takes_gzip(request, response):
                response.body = await asyncio.to_thread(gzip.compress, response.body, GZIP_LEVEL, mtime=0)
                response.headers |= {"Content-Encoding": "gzip", "Vary": "Accept-Encoding"}
            return response
        finally:
            self.inflight[writes] -= 1

    async def _for_people(self, request: Request, accept: str) -> Response:
        """Return a response as YAML if that is requested, as indented JSON for curl and browsers."""
        as_yaml = accept.startswith(YAML) and self._has_forms(request)
        if as_yaml:
            request.headers["accept"] = accept.replace(YAML, JSON)
        response = await self._handler(request)
        if response.headers.get("Content-Type") != JSON or response.stream is not None or response.takeover is not None:
            return response
        if as_yaml:
            response.body, response.headers["Content-Type"] = await asyncio.to_thread(_as_yaml, response.body), YAML
        elif _wants_lines(request) and self._has_forms(request):
            response.body = await asyncio.to_thread(_indented, response.body)
        return response

    def _has_forms(self, request: Request) -> bool:
        """Whether this server made the response; proxied ones stay unchanged."""
        target = parse(request.path)
        if target is None:
            return not request.path.startswith("/openapi/")
        return target.subresource not in ("proxy", "log") and find(self._scheme, target) is not None

    def _reads_protobuf_alone(self, request: Request, accept: str) -> bool:
        """Whether a client accepts protobuf only, of a kind that has a protobuf encoding; proxied responses stay unchanged."""
        if any(part.partition(";")[0].strip() != PROTOBUF for part in accept.split(",")):
            return False
        target = parse(request.path)
        kind = find(self._scheme, target) if target is not None and target.subresource not in ("proxy", "log") else None
        return kind is not None and kind.custom is None


def _wants_lines(request: Request) -> bool:
    """Whether a client requests indented responses (pretty), or is curl or a browser."""
    if "pretty=" in request.target and (said := request.query.get("pretty")):
        return said in ("1", "t", "T", "TRUE", "true", "True")
    return request.headers.get("user-agent", "").startswith(BROWSERS)


def _parsed(body: bytes) -> Any:
    """Return a decoded response: one object without blocking other threads, lists of any length in a tenth of the time."""
    return json_body.loads(body) if len(body) <= 2 * MAX_OBJECT_BYTES else orjson.loads(body)


def _indented(body: bytes) -> bytes:
    return orjson.dumps(_parsed(body), option=orjson.OPT_INDENT_2)


def _as_yaml(body: bytes) -> bytes:
    text: str = yaml.safe_dump(_parsed(body), allow_unicode=True, width=sys.maxsize)
    return text.encode()


def _takes_gzip(request: Request, response: Response) -> bool:
    taken = (part.strip() for part in request.headers.get("accept-encoding", "").split(","))
    return "gzip" in taken and not any(name.lower() == "content-encoding" for name in response.headers)


async def _as_protobuf(response: Response) -> Response:
    """Return a response in protobuf; what has no protobuf encoding stays JSON, as its Content-Type says."""
    if response.takeover is not None:
        return response
    if response.stream is not None:
        response.stream, response.push = _frames(response.stream), None
        response.headers["Content-Type"] = STREAM
        return response
    made = asyncio.to_thread(_encoded, response.body) if len(response.body) > MIN_GZIP_BYTES else None
    body = _encoded(response.body) if made is None else await made
    if body is not None:
        response.body = body
        response.headers["Content-Type"] = PROTOBUF
    return response


def _encoded(body: bytes) -> bytes | None:
    return protobuf_encoding.encode(_parsed(body))


async def _frames(lines: AsyncIterator[bytes]) -> AsyncIterator[bytes]:
    """Yield a watch's events, which come as lines, in protobuf."""
    async with aclosing(cast("Any", lines)) as events:
        async for line in events:
            event: Object = orjson.loads(line) if line else {}
            yield protobuf_encoding.frame(event["type"], event["object"]) if event else b""
