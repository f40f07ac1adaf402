"""Checks cluster IPs and node ports."""

from dataclasses import replace

from moorings_core.base.component_helpers.probe_pods import url_of
from moorings_core.client.resources import ENDPOINT_SLICES, SERVICES
from moorings_core.ports.findings import Failed, Failure
from moorings_core.ports.objects import Object, name_of

from .context import SERVICE_PORT, Context
from .probes import http_hop
from .waiting import attempts


async def check_service(context: Context) -> str:
    """Each probe reaches a Service's cluster IPs, also the one that is its endpoint."""
    server = context.server
    service = await context.service("service", ipFamilyPolicy="PreferDualStack" if server.addresses[1:] else "SingleStack")
    await _until_endpoint(context, service)
    causes = {}
    for probe in context.probes:
        hairpin = ", or the CNI plugin lacks hairpin mode" if probe is server else ""
        for address in service["spec"]["clusterIPs"]:
            hop = http_hop(probe, f"Service {address} -> pod on {server.node}", url_of(address, SERVICE_PORT), server)
            causes[hop] = f"the service proxy on {probe.node} is not running or its rules are overridden{hairpin}"
    await context.require(causes)
    return f"{', '.join(service['spec']['clusterIPs'])} from {len(context.probes)} pods, its endpoint included"


async def check_node_port(context: Context) -> str:
    """Each node's port is reached from the probe before it. moorings' proxy would serve that on the probe's own node."""
    service = await context.service("nodeport", type="NodePort")
    await _until_endpoint(context, service)
    port = service["spec"]["ports"][0]["nodePort"]
    causes = {}
    for position, entry in enumerate(context.probes):
        destination = f"port {port} of {entry.node} -> pod on {context.server.node}"
        source = entry if context.promises.own_proxy else context.probes[position - 1]
        hop = http_hop(source, destination, url_of(entry.node_address, port), context.server)
        causes[hop] = f"a firewall in front of the node ports of {entry.node}, its service proxy, or its route to the pod"
    await context.require(causes)
    if context.promises.own_proxy:
        await _require_refusals(context)
    return f"port {port} of each probed node"


async def _require_refusals(context: Context) -> None:
    """Only for a node port without endpoints does a pod's packet travel to the other node, whose proxy refuses it."""
    service = await context.workspace.create(SERVICES, "nodeport-empty", {"type": "NodePort", "ports": [{"port": SERVICE_PORT}]})
    port = service["spec"]["ports"][0]["nodePort"]
    causes = {}
    for position, entry in enumerate(context.probes):
        hop = http_hop(context.probes[position - 1], f"port {port} of {entry.node}", url_of(entry.node_address, port), context.server)
        causes[replace(hop, expected="refused")] = f"a firewall in front of the node ports of {entry.node}"
    await context.require(causes)


async def _until_endpoint(context: Context, service: Object) -> None:
    selector = f"kubernetes.io/service-name={name_of(service)}"
    async for _ in attempts(context.settings.timeout):
        slices = await context.client.list(ENDPOINT_SLICES, context.workspace.namespace, labels=selector)
        if any(endpoint["conditions"].get("ready") for item in slices.items for endpoint in item.get("endpoints") or ()):
            return
    raise Failed.at(Failure("Service -> EndpointSlice", "no ready endpoint", "the EndpointSlice controller is not running"))
