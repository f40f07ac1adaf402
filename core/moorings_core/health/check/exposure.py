"""Checks the ways into the cluster: a Service of type LoadBalancer, and an Ingress."""

import asyncio
from contextlib import closing

from moorings_core.base.component_helpers.probe_pods import url_of
from moorings_core.client.resources import INGRESS_CLASSES, INGRESSES, SERVICES
from moorings_core.client.transport import Connection, ConnectionBroken, Endpoint
from moorings_core.client.warning_events import last_warning
from moorings_core.ports.findings import Failed, Failure, Skipped
from moorings_core.ports.objects import Object, Resource, name_of
from moorings_core.ports.provisioning import ACCOUNT_RESTRICTED

from .context import SERVICE_PORT, Context
from .probes import NO_ANSWER, REQUEST_SECONDS, direct_hop, http_hop
from .waiting import attempts

DEFAULT_CLASS = "ingressclass.kubernetes.io/is-default-class"
NOTICE_SECONDS = 5.0
"""For a controller that the cluster file does not name to show itself by an address, a finalizer or a warning"""
MAX_PAGE_BYTES = 1 << 16


async def check_load_balancer(context: Context) -> str:
    """A LoadBalancer gets an address, which leads to its endpoint."""
    service = await context.service("lb", type="LoadBalancer")
    if not context.promises.load_balancers and not await _is_noticed(context, service):
        raise Skipped(f"no controller handled a Service of type LoadBalancer in {NOTICE_SECONDS:g} s")
    address = await _address(context, SERVICES, service, "the pool or quota is used up, or the cloud's controller is failing")
    return await _reach(context, "LoadBalancer", address, "", "the service proxy, or the balancer's health checks or firewall")


async def check_ingress(context: Context) -> str:
    """An Ingress of the default class, or else the first, gets an address, which leads to its backend."""
    classes = [item["metadata"] for item in (await context.client.list(INGRESS_CLASSES)).items]
    if not classes:
        raise Skipped("the cluster has no IngressClass")
    name = max(classes, key=lambda metadata: (metadata.get("annotations") or {}).get(DEFAULT_CLASS) == "true")["name"]
    service = await context.service("ingress", type="NodePort")  # the controllers of clouds send to node ports
    host = f"{context.workspace.name}.test"
    backend = {"service": {"name": name_of(service), "port": {"number": SERVICE_PORT}}}
    rule = {"host": host, "http": {"paths": [{"path": "/", "pathType": "Prefix", "backend": backend}]}}
    ingress = await context.workspace.create(INGRESSES, "ingress", {"ingressClassName": name, "rules": [rule]})
    address = await _address(context, INGRESSES, ingress, f"the controller of class {name} is not running, or has no address itself")
    cause = f"the proxy of class {name} is down or behind a firewall; with 404 it lacks the rule, with 502 to 504 it can't reach the pod"
    return f"class {name}, {await _reach(context, 'Ingress', address, host, cause)}"


async def _is_noticed(context: Context, service: Object) -> bool:
    async for _ in attempts(NOTICE_SECONDS):
        service = await context.workspace.read(SERVICES, service)
        if _address_of(service) or service["metadata"].get("finalizers"):
            return True
    return bool(await last_warning(context.client, service))


def _address_of(item: Object) -> str:
    entries = item.get("status", {}).get("loadBalancer", {}).get("ingress") or [{}]
    return str(entries[0].get("ip") or entries[0].get("hostname") or "")


def _restriction_of(item: Object) -> str:
    conditions = item.get("status", {}).get("conditions") or ()
    messages = (condition.get("message", "") for condition in conditions)
    return next((message for message in messages if ACCOUNT_RESTRICTED in message), "")


async def _address(context: Context, resource: Resource, item: Object, cause: str) -> str:
    hop = f"{resource.kind} -> external address"
    async for _ in attempts(context.settings.timeout):
        item = await context.workspace.read(resource, item)
        if address := _address_of(item):
            return address
        if restriction := _restriction_of(item):
            raise Failed.at(Failure(hop, restriction, "the cloud account, not the cluster"))
    observed = await last_warning(context.client, item) or f"none after {context.settings.timeout:g} s"
    raise Failed.at(Failure(hop, observed, cause))


async def _reach(context: Context, kind: str, address: str, host: str, cause: str) -> str:
    """A cloud's balancer has its address long before it passes traffic, so this waits for --timeout."""
    server = context.server
    destination = f"{kind} {address} -> pod on {server.node}"
    sources = context.probes[1:]
    causes = {http_hop(probe, destination, url_of(address, SERVICE_PORT), server, host): cause for probe in sources}
    if await context.prober.broken(list(causes), 0):
        if await context.prober.broken([direct_hop(probe, server) for probe in sources]):
            raise Skipped(f"it has the address {address}, but the pod network behind it is broken")
        await context.require(causes, context.settings.timeout)
    if not context.settings.from_here:
        return f"{address} from pods only"
    async for _ in attempts(context.settings.timeout):
        problem = await _request_from_here(address, host or context.workspace.name, server.token)
        if not problem:
            return f"{address} from pods and from this machine"
    cause = "pods reach it, so the address is not announced or routed to this machine, or a firewall is in between"
    raise Failed.at(Failure(f"this machine -> {destination}", problem, cause))


async def _request_from_here(address: str, host: str, token: str) -> str:
    """Return what is wrong, or ""."""
    try:
        async with asyncio.timeout(REQUEST_SECONDS):
            with closing(await Connection.open(Endpoint(address, SERVICE_PORT, None, ""))) as connection:
                response = await connection.exchange("GET", "/", {"Host": host}, b"")
                page = await response.read(MAX_PAGE_BYTES)
    except (OSError, ConnectionBroken) as error:
        return str(error) or NO_ANSWER
    return "" if page.strip() == token.encode() else f"status {response.status} from another server"
