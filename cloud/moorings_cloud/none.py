"""The cloud backend `none`: Services of type LoadBalancer stay pending."""

from collections.abc import Mapping
from typing import Any

from moorings_core.ports.node import NodeContext
from moorings_core.ports.server import ServerContext


def create(context: NodeContext | ServerContext, parameters: Mapping[str, Any]) -> None:
    """Return None: there is nothing to run."""
