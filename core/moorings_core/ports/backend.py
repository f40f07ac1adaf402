"""Every backend is created by a function `create(context, parameters)`.

Its `parameters.Declaration` names a module, or any other object, that has this function. `context` describes where
the backend runs, and `parameters` come from the cluster file. `config.backends.create` calls it:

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

Optional methods have defaults in their port's base class, such as `network.Transport`. Protocols remain for a module's optional
functions, such as `Preflight`, and for abilities that have no default because callers take another course without them.
"""

from collections.abc import Mapping
from typing import Any, Protocol, TypeVar, runtime_checkable

from .errors import MooringsError

EXTERNAL_NAMES = ("external", "none")
"""The backend names that leave a port to a program outside moorings."""
ContextT = TypeVar("ContextT", contravariant=True)
MadeT = TypeVar("MadeT", covariant=True)
T = TypeVar("T")


class Backend(Protocol[ContextT, MadeT]):
    """The module or object that a backend's entry point names."""

    def create(self, context: ContextT, parameters: Mapping[str, Any], /) -> MadeT:
        """Create the backend's implementation of its port.

        This must have no side effects. The exception is a store, which is open when it is returned.

        Args:
            context: Where the backend runs. Its type depends on the port, as the module's table shows.
            parameters: The backend's `parameters` in the cluster file.
        """


@runtime_checkable
class Preflight(Protocol):
    """A backend that can check whether it will work before anything is created."""

    def check(self, parameters: Mapping[str, Any], /) -> None:
        """Check the machine and the backend's parameters, without changing anything. This may block.

        Raises:
            MooringsError: The backend can't work on this machine with these parameters.
        """


@runtime_checkable
class Reconfigurable(Protocol):
    """A storage driver that can check whether it may replace a running instance with other parameters."""

    def check_takeover(self) -> None:
        """Check the new parameters against the running driver's volumes, without changing anything. This may block.

        Raises:
            MooringsError: The parameters don't suit those volumes.
        """


class Component(Protocol):
    """A long-running part of a server or of a node's agent. It may be killed at any time, so every start is also a recovery."""

    async def run(self) -> None:
        """Serve until cancelled. The method may be called again afterwards.

        Raises:
            Exception: The component can't serve at all. The error is logged, and the component is started again.
        """


class Unsupported(MooringsError):
    """The default of an optional method raises this if doing nothing would be a wrong answer."""


def require_base(made: T, base: type) -> T:
    """Return what a backend has made.

    Args:
        made: The object that the backend's factory returned.
        base: The base class of the backend's port.

    Raises:
        MooringsError: It does not derive from the base class of its port, and so lacks the defaults of optional methods.
    """
    if not isinstance(made, base):
        own = type(made)
        raise MooringsError(f"the class {own.__module__}.{own.__qualname__} has to derive from {base.__module__}.{base.__name__}")
    return made


def require_base_if_used(made: T, base: type) -> T:
    """Return a component that a backend has made. It needs the base class of its port only for the methods beside `run`.

    Args:
        made: The component that the backend's factory returned.
        base: The base class of the backend's port.

    Raises:
        MooringsError: It has such a method without deriving from the base class, so that the method would never be called.
    """
    methods = [name for name in vars(base) if not name.startswith("_") and name != "run"]
    return require_base(made, base) if any(hasattr(made, name) for name in methods) else made
