"""Request deadlines: the `timeout` parameter of a URL. Source: apiserver pkg/endpoints/filters/request_deadline.go."""

import asyncio
from collections.abc import Awaitable
from typing import TypeVar

from moorings_core.base.http.message import Request
from moorings_core.base.values.durations import parse_duration
from moorings_core.ports.errors import BadRequest, ServerTimeout

T = TypeVar("T")
LONG_RUNNING = {"attach", "exec", "log", "portforward", "proxy"}
"""Subresources of long-running requests, which have no deadline. Source: apiserver pkg/endpoints/request/requestinfo.go"""
MAX_REQUEST_SECONDS = 60.0
"""Longer timeouts are cut to this. Source: apiserver pkg/server/config.go, RequestTimeout"""


def timeout_of(request: Request, action: str, subresource: str) -> float | None:
    """Return the seconds that a request may take, None for no deadline. Raises BadRequest."""
    text = request.query.get("timeout", "") if "timeout" in request.target else ""
    if not text or action == "watch" or subresource in LONG_RUNNING:
        return None
    try:
        seconds = parse_duration(text)
    except ValueError as error:
        raise BadRequest(f"invalid timeout specified in the request URL - {error}") from error
    return seconds if 0 < seconds < MAX_REQUEST_SECONDS else None


async def within(seconds: float | None, answer: Awaitable[T]) -> T:
    """Return the response of a handler, which is cancelled at the deadline. Raises ServerTimeout."""
    if seconds is None:
        return await answer
    limit = asyncio.timeout(seconds)
    try:
        async with limit:
            return await answer
    except TimeoutError:
        if not limit.expired():
            raise
        raise ServerTimeout("Timeout: request did not complete within the allotted timeout", details={}) from None
