"""Runs a proxy backend standalone: with a kubeconfig instead of the agent."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Callable, Iterable
from dataclasses import dataclass, replace
from pathlib import Path

from moorings_core.base.component_helpers.node_addresses import internal_ips
from moorings_core.base.http.pages import PLAIN, Page, listen
from moorings_core.base.log import get_logger
from moorings_core.base.supervise import until_stopped
from moorings_core.client.http import HttpClient
from moorings_core.client.informer import Informer
from moorings_core.client.resources import NODES, SERVICE_CIDRS
from moorings_core.config.backends import check, load
from moorings_core.ports.backend import require_base
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig, NetworkConfig, ServicesConfig
from moorings_core.ports.errors import ApiError, MooringsError, NotFound
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object, Resource, spec_of
from moorings_core.ports.proxy import Proxy, ProxySettings, StandaloneProxy
from moorings_core.processes.standalone.connection import connect
from moorings_proxy.component import ProxyComponent, ProxyObserver

from .cleanup import clean_up
from .dns import StandaloneDns
from .metrics import Metrics

log = get_logger(__name__)
NODE_SECONDS = 30.0
RETRY = 0.5
NOWHERE = Path("/nonexistent")


class NotStandalone(MooringsError):
    """The backend can't run standalone."""


@dataclass(frozen=True, slots=True)
class Options:
    """Options of `moorings proxy`. pod_cidrs empty: the Node's; addresses of servers are "ADDRESS:PORT", "" for none.

    cgroup, pod_sockets: see ProxySettings. dns_config: a cluster file whose `services.dns` is served; None: no DNS.
    """

    kubeconfig: Path | None
    backend: str
    node: str
    pod_cidrs: tuple[str, ...] = ()
    metrics: str = ""
    healthz: str = ""
    address: str = ""
    cgroup: str = ""
    pod_sockets: bool = False
    dns_config: Path | None = None


async def serve(options: Options) -> None:
    """Serve until SIGTERM or SIGINT; the kernel's rules stay in force after that. Raises MooringsError, OSError."""
    await until_stopped(_serve(options))


async def _serve(options: Options) -> None:
    """Serve until cancelled."""
    await asyncio.to_thread(check, "proxy", options.backend, {})
    dns = await asyncio.to_thread(StandaloneDns, options.dns_config) if options.dns_config else None
    client = connect(options.kubeconfig, "moorings-proxy")
    metrics = Metrics()
    async with client:
        context = await _context(client, options)
        nodes = Informer(client, NODES, fields=f"metadata.name={options.node}")
        async with contextlib.AsyncExitStack() as servers, asyncio.TaskGroup() as tasks:
            for address, routes in _pages(options, metrics, lambda: nodes.get(options.node)):
                await servers.enter_async_context(await listen(routes, address))
            tasks.create_task(nodes.run())
            if dns:
                tasks.create_task(dns.run(context))
            tasks.create_task(_follower(options, context, metrics).run())


async def remove(options: Options, *, dry_run: bool = False) -> list[str]:
    """Remove the backend from the kernel, and return what it had there. Raises ProxyError if something is left."""
    async with contextlib.AsyncExitStack() as stack:
        proxy = _make(options.backend)(ProxySettings(cgroup=options.cgroup))
        stack.push_async_callback(proxy.close)
        return await clean_up(proxy, options.backend, dry_run=dry_run)


def _make(backend: str) -> Callable[[ProxySettings], Proxy]:
    """Return what makes the proxy of a backend. Raises NotStandalone."""
    found = load("proxy", backend)
    if not isinstance(found, StandaloneProxy):
        raise NotStandalone(f"the proxy backend {backend} can't run standalone: it has no function standalone(settings)")
    return lambda settings: require_base(found.standalone(settings), Proxy)


def _follower(options: Options, context: NodeContext, observer: ProxyObserver) -> ProxyComponent:
    make = _make(options.backend)
    return ProxyComponent(context, lambda settings: make(replace(settings, pod_sockets=options.pod_sockets)), observer)


async def _context(client: HttpClient, options: Options) -> NodeContext:
    node = await _node(client, options.node)
    spec = spec_of(node or {})
    listed = tuple(internal_ips(node or {}))
    addresses = listed or ((options.address,) if options.address else ())
    pods = options.pod_cidrs or tuple(spec.get("podCIDRs") or filter(None, [spec.get("podCIDR")]))
    config = ClusterConfig(network=NetworkConfig(pod_cidrs=pods), services=ServicesConfig(cidrs=await service_cidrs(client)))
    log.info("starting", node=options.node, backend=options.backend, addresses=",".join(addresses), pods=",".join(pods))
    return NodeContext(options.node, addresses, client, config, NOWHERE, NOWHERE, options.cgroup)


async def _node(client: Client, name: str) -> Object | None:
    """Return the Node, None if it does not come within NODE_SECONDS: then the node's addresses and pods are unknown."""
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(NODE_SECONDS):
            while (node := await _answer(client, NODES, name)) is None:
                log.info("waiting for the Node", node=name)
                await asyncio.sleep(RETRY)
            return node
    log.warning("Node not found before the timeout, continuing without its addresses and pod CIDRs", node=name)
    return None


async def _answer(client: Client, resource: Resource, name: str) -> Object | None:
    """Return an object, None where it does not exist; other errors are retried. system:node-proxier may list ServiceCIDRs, not get them."""
    while True:
        try:
            return next(iter((await client.list(resource, fields=f"metadata.name={name}")).items), None)
        except NotFound:
            return None
        except (ApiError, OSError) as error:
            log.warning("request to the API failed, retrying", error=str(error))
        await asyncio.sleep(RETRY)


async def service_cidrs(client: Client) -> tuple[str, ...]:
    """Return the first range of the cluster; others are followed later. Clusters before 1.33 have none."""
    found = await _answer(client, SERVICE_CIDRS, "kubernetes")
    return tuple(found["spec"].get("cidrs") or ()) if found else ()


def _pages(options: Options, metrics: Metrics, node: Callable[[], Object | None]) -> Iterable[tuple[str, dict[str, Page]]]:
    def health(*, live: bool) -> tuple[int, str, bytes]:
        code, body = metrics.health(node=node(), live=live)
        return code, "application/json", body

    if options.metrics:
        pages: dict[str, Page] = {"/metrics": lambda: (200, PLAIN, metrics.page()), "/healthz": lambda: (200, PLAIN, b"ok")}
        yield options.metrics, pages | {"/proxyMode": lambda: (200, PLAIN, options.backend.encode())}
    if options.healthz:
        yield options.healthz, {"/healthz": lambda: health(live=False), "/livez": lambda: health(live=True)}
