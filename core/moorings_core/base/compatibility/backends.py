"""Backends that were written for an earlier release, in the shape of `ports.backend`: each port had a factory with a signature of its own.

store    async (directory, parameters)
runtime  (socket, parameters)
cloud    an object with node_component(context) and controller(client, config)
others   (context, parameters); a network with an attribute `transport`, a proxy with one `make`
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from moorings_core.ports.backend import Backend, Component
from moorings_core.ports.network import Transport
from moorings_core.ports.node import NodeContext
from moorings_core.ports.proxy import Proxy, ProxySettings
from moorings_core.ports.runtime import Features, RuntimeFailure
from moorings_core.ports.server import ServerContext

Create = Callable[[Any, Mapping[str, Any]], Any]


@dataclass(frozen=True, slots=True)
class ReleasedBackend:
    """A `ports.backend.Backend`."""

    create: Create


@dataclass(frozen=True, slots=True)
class ReleasedNetwork(ReleasedBackend):
    """A `ports.network.NetworkBackend`."""

    transport: Callable[[NodeContext, Mapping[str, Any]], Transport]


@dataclass(frozen=True, slots=True)
class ReleasedProxy(ReleasedBackend):
    """A `ports.proxy.StandaloneProxy`."""

    standalone: Callable[[ProxySettings], Proxy]


class MinimalRuntime:
    """The methods that `ports.runtime.Runtime` got later, as a runtime has them that can do nothing of the kind."""

    @staticmethod
    async def features() -> Features:
        """Return that it has none."""
        return Features()

    @staticmethod
    async def sandbox_image(sandbox: str) -> str:
        """Return "": it does not say."""
        return ""

    @staticmethod
    async def sandbox_pid(sandbox: str) -> int:
        """Return 0: it does not say."""
        return 0

    @staticmethod
    async def reopen_log(container: str) -> None:
        """Raise RuntimeFailure."""
        raise RuntimeFailure("UNIMPLEMENTED", "this runtime backend can't rotate log files")

    @staticmethod
    async def use_mirrors(mirrors: object) -> None:
        """Do nothing: it knows no mirrors."""

    @staticmethod
    async def downloads() -> None:
        """Return None: it does not tell."""

    @staticmethod
    async def images() -> tuple[()]:
        """Return none, so that none is deleted."""
        return ()

    @staticmethod
    async def image_filesystem() -> None:
        """Raise RuntimeFailure."""
        raise RuntimeFailure("UNIMPLEMENTED", "this runtime backend does not report where it stores images")


class ReleasedRuntime:
    """A `ports.runtime.Runtime`."""

    def __init__(self, runtime: Any) -> None:
        self._runtime = runtime

    def __getattr__(self, name: str) -> Any:
        return getattr(self._runtime if hasattr(self._runtime, name) else MinimalRuntime, name)


def adapt(port: str, found: Any) -> Backend[Any, Any] | None:
    """Return what an entry point names as a backend, None where it is none."""
    if hasattr(found, "create"):
        backend: Backend[Any, Any] = found
        return backend
    if port == "cloud":
        return ReleasedBackend(lambda context, parameters: _cloud_component(found, context))
    if not callable(found):
        return None
    if port == "store":
        return ReleasedBackend(lambda context, parameters: found(context.directory, parameters))
    if port == "runtime":
        return ReleasedBackend(lambda context, parameters: ReleasedRuntime(found(context.socket, parameters)))
    if port == "network" and hasattr(found, "transport"):
        return ReleasedNetwork(found, found.transport)
    if port == "proxy" and hasattr(found, "make"):
        return ReleasedProxy(found, found.make)
    return ReleasedBackend(found)


def _cloud_component(cloud: Any, context: NodeContext | ServerContext) -> Component | None:
    """Return the half of a cloud for a place. One that inherited a half from the port's Protocol has none."""
    if isinstance(context, ServerContext):
        controller = getattr(cloud, "controller", None)
        return controller and controller(context.client, context.config)
    component = getattr(cloud, "node_component", None)
    return component and component(context)
