"""Test kit for authors of controllers and backends: an API server in the test's process, builders of objects, a bounded wait.

    in_memory_api, fixture `api`    the real API on a store in memory: validation, defaults, admission, watches, server-side apply
    pod, node, service, ...         valid objects, with arguments for what tests vary
    until                           waits for a condition, with a bound
    contracts                       what every backend of a port must do: the author of a backend runs them
    netlab, small_disk              network namespaces with real traffic, a file system that fills up: both need root

The first three are in `api`, `builders` and `waiting`, and `pytest_plugin` provides the fixture.
Imports core, no backend and no lab; nothing but tests imports it.
"""

from typing import TYPE_CHECKING, Any

from .builders import claim, config_map, deployment, endpoint_slice, node, owner_reference, pod, service, volume
from .waiting import until

if TYPE_CHECKING:
    from .api import InMemoryApi, in_memory_api
else:

    def __getattr__(name: str) -> Any:
        """Import the API server at its first use: pytest imports this package in every run where moorings is installed."""
        if name in ("InMemoryApi", "in_memory_api"):
            from . import api

            return getattr(api, name)
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


__all__ = [
    "InMemoryApi",
    "claim",
    "config_map",
    "deployment",
    "endpoint_slice",
    "in_memory_api",
    "node",
    "owner_reference",
    "pod",
    "service",
    "until",
    "volume",
]
