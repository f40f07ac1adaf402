"""What a backend that runs beside the API server is given."""

from dataclasses import dataclass

from .client import Client
from .cluster import ClusterConfig


@dataclass(frozen=True, slots=True)
class ServerContext:
    """The server a component runs on. client: for the component's own user; config: the cluster file."""

    client: Client
    config: ClusterConfig
