"""Asks the backends what they serve only on certain nodes, so that a plan names it when the last such node goes. Only reads."""

from collections.abc import Collection
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pkgutil import resolve_name

from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.client.drain import read_placement
from moorings_core.config.backend_calls import await_backend, call_backend
from moorings_core.config.parameters import declaration
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import NotFound
from moorings_core.ports.losses import NodeNeed

from .choice import config_of
from .cloud.address_users import with_routes
from .stored_file import read_file


async def placement_with_needs(client: Client, names: Collection[str] = (), wanted: ClusterConfig | None = None) -> Placement:
    """Return `read_placement`'s result with the needs of the wanted backends, or of the stored ones. Raises ApiError, BrokenBackend."""
    placement = await read_placement(client, names)
    placement.needs += await read_needs(client, wanted)
    return placement


async def read_needs(client: Client, wanted: ClusterConfig | None = None) -> list[NodeNeed]:
    """Return the needs of the wanted backends, or of the stored ones. Raises ApiError, BrokenBackend."""
    config = wanted
    with suppress(NotFound):  # no server has stored its file yet
        config = config or config_of(await read_file(client))
    if config is None:
        return []
    needs = []
    for port, backend in (("cloud", config.cloud.backend), ("gateway", config.gateway.backend)):
        declared = await call_backend(backend, partial(declaration, port, backend))
        if declared is None or not declared.node_needs:
            continue
        ask = await call_backend(backend, partial(resolve_name, declared.node_needs))
        for need in await await_backend(backend, ask(client, config)):
            objects = list(dict.fromkeys(await with_routes(client, need.loss.objects)))
            needs.append(replace(need, loss=replace(need.loss, objects=objects)))
    return needs
