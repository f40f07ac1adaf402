"""The shape of every backend: `create(context, parameters)`.

An entry point of the group `moorings.PORT` names a module, or any other object, that has this function. `context` is what the place
offers where the backend runs, `parameters` is what the cluster file says. `config.backends.create` calls it:

    port                   context                          what is made
    store                  store.StoreContext               a coroutine that returns a store.Store
    runtime                runtime.RuntimeContext           a runtime.Runtime
    network, storage       node.NodeContext                 a Component
    dns                    node.NodeContext                 a Component that pods find as `dns` says
    proxy                  node.NodeContext                 a proxy.ProxyComponent
    cloud, gateway, addon  node.NodeContext on each node,   a Component, or None where there is nothing to run in that place
                           server.ServerContext beside the
                           API server

The group `moorings.disks` is for storage backends: its functions have no context, see `disks`.

What a backend can do besides is a function of a Protocol: `Preflight` here, `network.NetworkBackend`, `proxy.StandaloneProxy`.
"""

from collections.abc import Mapping
from typing import Any, Protocol, TypeVar, runtime_checkable

EXTERNAL_NAMES = ("external", "none")
"""The names of the backend that leaves a port to a foreign program"""
ContextT = TypeVar("ContextT", contravariant=True)
MadeT = TypeVar("MadeT", covariant=True)


class Backend(Protocol[ContextT, MadeT]):
    """What an entry point names."""

    def create(self, context: ContextT, parameters: Mapping[str, Any], /) -> MadeT:
        """Return what the port asks for. It touches nothing yet, apart from a store, which is open when it is returned."""


@runtime_checkable
class Preflight(Protocol):
    """A backend that can say before anything is made whether it will work."""

    def check(self, parameters: Mapping[str, Any], /) -> None:
        """Raise MooringsError where it can't work on this machine with these parameters. Changes nothing; may block."""


@runtime_checkable
class Reconfigurable(Protocol):
    """A storage driver that can say whether its parameters suit the volumes of the driver that still runs with other ones."""

    def check_takeover(self) -> None:
        """Raise MooringsError if they don't. Changes nothing; may block."""


class Component(Protocol):
    """A part of a server or of a node's agent. Crash-only: starting is recovering."""

    async def run(self) -> None:
        """Serve until cancelled; it may be called again after that.

        Raises when it can't serve at all: that is logged, and it is started again.
        """
