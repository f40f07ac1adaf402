"""The pod network registers a node's flows here, and the node's HTTPS server serves them to the API."""

from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import contextmanager

from moorings_core.base.http.message import Request, Response
from moorings_core.ports.errors import ServiceUnavailable

from .selection import Selection

NODE_PATH = "/flows"
Source = Callable[[Selection], AsyncIterator[bytes]]
_sources: dict[str, Source] = {}


@contextmanager
def register(node: str, source: Source) -> Iterator[None]:
    """Serve a node's flows from a source while this is open."""
    _sources[node] = source
    try:
        yield
    finally:
        _sources.pop(node, None)


def answer(node: str, request: Request) -> Response:
    """Return the stream for a caller that may see all flows; it names its reader's namespace as `scope`. Raises ApiError."""
    if node not in _sources:
        raise ServiceUnavailable("moorings' pod network does not run on this node")
    selection = Selection.parse(request.query.get("scope", ""), request.query)
    return Response(200, headers={"Content-Type": "application/json"}, stream=_sources[node](selection))
