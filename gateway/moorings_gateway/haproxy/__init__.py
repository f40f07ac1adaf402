"""The gateway backend `haproxy`, for HAProxy 2.6 as Debian 12 has it.

Only frontends stand in its configuration. Rules are entries of maps, and backends are slots to which servers are added, so both change
through the runtime API; users' text is percent-encoded there. Common rules are served by map lookups (`native_entries`), others by lua/.
Start at `driver`, which controls the `process` through `runtime_api`. `state` has its `configuration`, `maps`, `slots` and `certificates`.
"""

from collections.abc import Mapping
from functools import partial
from pathlib import Path
from typing import Any

from moorings_core.ports.backend import Component
from moorings_core.ports.node import NodeContext
from moorings_core.ports.server import ServerContext


def create(context: NodeContext | ServerContext, parameters: Mapping[str, Any]) -> Component:
    """Return the controller, or what drives a node's HAProxy. Neither place imports the other's half."""
    if isinstance(context, ServerContext):
        from moorings_gateway.controller.main import GatewayController

        return GatewayController(context.client, parameters)
    from moorings_gateway.node.component import GatewayNode

    from .driver import Haproxy

    return GatewayNode(context, parameters, partial(Haproxy.of, context, parameters))


def check(parameters: Mapping[str, Any]) -> None:
    """Raise MooringsError where HAProxy is not installed."""
    from .process import program

    program()


def clean_up(directory: Path) -> None:
    """Let the HAProxy of a run directory finish its connections, and remove its files. Blocks."""
    from .process import Process

    Process(directory).stop()
