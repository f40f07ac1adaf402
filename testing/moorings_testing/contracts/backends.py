"""How the contracts make a backend of each port, see moorings_core.ports.backend."""

import pkgutil
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from moorings_core.config import backends
from moorings_core.ports.backend import Component, Preflight, require_base, require_base_if_used
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.dns import ReconfigurableDns
from moorings_core.ports.network import NetworkBackend, Transport
from moorings_core.ports.node import NodeContext
from moorings_core.ports.proxy import Proxy, ProxySettings, StandaloneProxy
from moorings_core.ports.runtime import Runtime, RuntimeContext
from moorings_core.ports.server import ServerContext
from moorings_core.ports.store import Store, StoreContext


def load(port: str, backend: str) -> Any:
    """Return a backend by the name of its entry point, by "module:attribute" or by "module:". Raises UnknownBackend, BrokenBackend."""
    if ":" not in backend:
        return backends.load(port, backend)
    found = pkgutil.resolve_name(backend)
    if not hasattr(found, "create"):
        raise backends.BrokenBackend(f"{backend} has no function create(context, parameters)")
    return found


def check(port: str, backend: str, parameters: Mapping[str, Any]) -> None:
    """Raise MooringsError where the backend says that it can't work on this machine."""
    found = load(port, backend)
    if isinstance(found, Preflight):
        found.check(parameters)


async def open_store(backend: str, directory: Path, parameters: Mapping[str, Any]) -> Store:
    """Open a store whose own files are in a directory."""
    store: Store = await load("store", backend).create(StoreContext(directory), parameters)
    return require_base(store, Store)


def make_transport(backend: str, context: NodeContext, parameters: Mapping[str, Any]) -> Transport:
    """Make a transport of a node; nothing is touched yet."""
    found = load("network", backend)
    assert isinstance(found, NetworkBackend), f"{backend} has no function transport(context, parameters)"
    return require_base(found.transport(context, parameters), Transport)


def installed_transports() -> list[str]:
    """Return the names of all installed network backends that can be exchanged for each other."""
    return sorted(name for name in backends.installed("network") if isinstance(backends.load("network", name), NetworkBackend))


def make_proxy(backend: str, settings: ProxySettings) -> Proxy:
    """Make what serves Services in the kernel, apart from the component that watches the API."""
    found = load("proxy", backend)
    assert isinstance(found, StandaloneProxy), f"{backend} has no function standalone(settings)"
    return require_base(found.standalone(settings), Proxy)


def make_dns(backend: str, context: NodeContext, parameters: Mapping[str, Any]) -> Component:
    """Make the DNS server of a node."""
    server: Component = load("dns", backend).create(context, parameters)
    return require_base_if_used(server, ReconfigurableDns)


def make_storage(backend: str, context: NodeContext, parameters: Mapping[str, Any]) -> Component:
    """Make the CSI driver of a node."""
    driver: Component = load("storage", backend).create(context, parameters)
    return driver


def cloud_component(backend: str, context: NodeContext, parameters: Mapping[str, Any]) -> Component | None:
    """Make what a cloud runs on a node, None where there is nothing."""
    component: Component | None = load("cloud", backend).create(context, parameters)
    return component


def cloud_controller(backend: str, client: Client, config: ClusterConfig) -> Component | None:
    """Make what a cloud runs beside the API server, None where there is nothing. Raises MooringsError on bad parameters."""
    controller: Component | None = load("cloud", backend).create(ServerContext(client, config), config.cloud.parameters)
    return controller


def connect_runtime(backend: str, socket: Path, parameters: Mapping[str, Any]) -> Runtime:
    """Make the client of a container runtime that listens on a socket."""
    runtime: Runtime = load("runtime", backend).create(RuntimeContext(socket), parameters)
    return runtime
