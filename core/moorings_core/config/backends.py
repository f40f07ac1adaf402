"""Backends by name: any installed package may add one, by an entry point."""

from __future__ import annotations

from collections.abc import Awaitable, Mapping
from importlib.metadata import EntryPoint
from typing import TYPE_CHECKING, Any, Literal, overload

from moorings_core.base.entry_points import DECLARED
from moorings_core.base.entry_points import installed as installed
from moorings_core.ports.backend import Backend, Component, Preflight, require_base, require_base_if_used
from moorings_core.ports.errors import MooringsError, reason_of

from . import named_paths

if TYPE_CHECKING:  # most commands need none of these, and their classes take 40 ms to make
    from moorings_core.ports.disks import Disks
    from moorings_core.ports.node import NodeContext
    from moorings_core.ports.proxy import ProxyComponent
    from moorings_core.ports.runtime import Runtime, RuntimeContext
    from moorings_core.ports.server import ServerContext
    from moorings_core.ports.store import Store, StoreContext


class UnknownBackend(MooringsError):
    """No installed package registered that name for that port."""

    exit_code = 2

    def __init__(self, port: str, name: str, installed: list[str]) -> None:
        super().__init__(f"no {port} backend {name!r}; installed: {', '.join(installed) or 'none'}")
        self.port, self.name, self.installed = port, name, installed


class BrokenBackend(MooringsError):
    """What an installed package registered can't be imported, or is no backend."""

    exit_code = 2


def load(port: str, name: str) -> Backend[Any, Any]:
    """Import a backend. Raises UnknownBackend, BrokenBackend."""
    backend: Backend[Any, Any] = registered(port, name)
    if not hasattr(backend, "create"):
        entry = installed(port)[name]
        raise BrokenBackend(f"the {port} backend {name!r} ({entry.value}) has no function create(context, parameters)")
    return backend


def registered(group: str, name: str) -> Any:
    """Import what an entry point names, whatever it is. Raises UnknownBackend, BrokenBackend."""
    found = installed(group)
    if name not in found:
        raise UnknownBackend(group, name, sorted(found))
    try:
        return _imported(found[name], is_declaration=group.endswith(".parameters"))
    except Exception as error:  # a module of any package
        port = group.removesuffix(".parameters")
        raise BrokenBackend(f"the {port} backend {name!r} ({found[name].value}) can't be imported: {reason_of(error)}") from error


@overload
def create(port: Literal["store"], name: str, context: StoreContext, parameters: Mapping[str, Any]) -> Awaitable[Store]: ...
@overload
def create(port: Literal["runtime"], name: str, context: RuntimeContext, parameters: Mapping[str, Any]) -> Runtime: ...
@overload
def create(port: Literal["network", "dns", "storage"], name: str, context: NodeContext, parameters: Mapping[str, Any]) -> Component: ...
@overload
def create(port: Literal["proxy"], name: str, context: NodeContext, parameters: Mapping[str, Any]) -> ProxyComponent: ...
@overload
def create(
    port: Literal["cloud", "gateway", "addon"], name: str, context: NodeContext | ServerContext, parameters: Mapping[str, Any]
) -> Component | None: ...
def create(port: str, name: str, context: Any, parameters: Mapping[str, Any]) -> Any:
    """Make what the backend `name` of a port is for, see `ports.backend`. Raises as `load`, and what the backend raises."""
    named_paths.share_parameters(port, parameters, create=True)
    made = load(port, name).create(context, parameters)
    match port:
        case "store":
            return _checked_store(made)
        case "network":
            from moorings_core.ports.network import ReconfigurableNetwork

            return require_base_if_used(made, ReconfigurableNetwork)
        case "dns":
            from moorings_core.ports.dns import ReconfigurableDns

            return require_base_if_used(made, ReconfigurableDns)
    return made


def disks(name: str, parameters: Mapping[str, Any]) -> Disks:
    """Make the disks of a cloud. Blocks, for seconds where that imports an SDK. Raises as `load`, and what the cloud raises."""
    made: Disks = registered("disks", name).create(parameters)
    return made


def check(port: str, name: str, parameters: Mapping[str, Any]) -> None:
    """Raise MooringsError where a backend cannot work on this machine with these parameters. Changes nothing; blocking.

    One that has no `check` is taken as it is. Raises UnknownBackend, too.
    """
    found = load(port, name)
    if isinstance(found, Preflight):
        named_paths.share_parameters(port, parameters, create=False)
        found.check(parameters)


def _imported(entry: EntryPoint, *, is_declaration: bool) -> Any:
    target = entry.load()
    if entry.group != DECLARED:
        return target
    if not getattr(target, "implementation", ""):
        raise TypeError(f'an entry point of {DECLARED} has to be a Declaration with implementation="MODULE"')
    return target if is_declaration else EntryPoint(entry.name, target.implementation, entry.group).load()


async def _checked_store(opening: Awaitable[Store]) -> Store:
    from moorings_core.ports.store import Store

    return require_base(await opening, Store)
