"""A backend that runs beside the API server is given a `ServerContext`."""

from dataclasses import dataclass

from .client import Client
from .cluster import ClusterConfig


@dataclass(frozen=True, slots=True)
class ServerContext:
    """The server that a component runs on.

    Attributes:
        client: A client of the API that acts as the component's own user.
        config: The cluster file.
    """

    client: Client
    config: ClusterConfig
