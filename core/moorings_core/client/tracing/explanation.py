"""Computed traces as lines of text. Pure."""

from collections.abc import Iterator, Sequence

from .connections import Connection, DeadEnd, Delivery
from .requests import Passage
from .tracers import Route

GATEWAY_ADVICE = "this is a port of the gateway: trace a URL to see its route and backends"
MAX_SHOWN = 10
"""Paths of a connection, and connections of a leg. Those that fail come first"""


def verdict(allowed: bool) -> str:
    """Return the word for a verdict."""
    return "allowed" if allowed else "denied"


def of_connections(connections: Sequence[Connection]) -> Iterator[str]:
    """Yield each connection's verdict, translations and sides."""
    ordered = sorted(connections, key=lambda connection: connection.allowed)
    for connection in ordered[:MAX_SHOWN]:
        yield from _of_connection(connection)
    if rest := ordered[MAX_SHOWN:]:
        yield f"and {len(rest)} more connections, {sum(connection.allowed for connection in rest)} of them allowed"


def of_route(route: Route) -> Iterator[str]:
    """Yield the gateway's steps."""
    for what, text in (("frontend", route.frontend), *route.steps):
        yield f"{what:<10} {text}"


def of_passage(passage: Passage) -> Iterator[str]:
    """Yield both legs, and the route between them."""
    yield from of_connections([passage.to_gateway])
    yield from of_route(passage.route)
    yield from of_connections(passage.to_backends)


def _of_connection(connection: Connection) -> Iterator[str]:
    paths = sorted(connection.paths, key=lambda path: path.allowed)
    failing = sum(not path.allowed for path in paths)
    share = f" on {failing} of {len(paths)} paths" if 0 < failing < len(paths) else ""
    port = f" {connection.port}" if connection.port else ""
    yield f"{connection.source} -> {connection.destination}, {connection.protocol}{port}: {verdict(connection.allowed)}{share}"
    for path in paths[:MAX_SHOWN]:
        yield from (f"  {line}" for line in _of_path(connection, path))
    if rest := paths[MAX_SHOWN:]:
        yield f"  and {len(rest)} more paths, {sum(path.allowed for path in rest)} of them allowed"
    notes = [note for path in connection.deliveries for note in (*path.egress.notes, *path.ingress.notes)]
    yield from (f"  note: {note}" for note in dict.fromkeys((*connection.notes, *notes)))


def _of_path(connection: Connection, path: Delivery | DeadEnd) -> Iterator[str]:
    if isinstance(path, DeadEnd):
        yield path.reason
        return
    indent = ""
    if path.translation:
        masquerade = "" if path.source == connection.source else f", and the source to {path.source.address}"
        yield f"{path.translation} to {path.endpoint} port {path.port}{masquerade}"
        indent = "  "
    for verb, party, side in (("leaving", connection.source, path.egress), ("entering", path.endpoint, path.ingress)):
        yield f"{indent}{verb} {party.name}: {verdict(side.allowed)}: {side.reason}"
        yield from (f"{indent}  {counter}" for counter in side.counters)
