"""What a swap would take away: what its target says that it would not serve, and the capabilities that it lacks.

Only reads, in a server or in a command.
"""

from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from dataclasses import replace
from functools import partial
from pkgutil import resolve_name

from moorings_core.base.component_helpers import egress_addresses
from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.base.component_helpers.workload_health import is_expected_to_run
from moorings_core.client import resources
from moorings_core.client.cloud_view import addresses_of, ingress_of
from moorings_core.client.paging import all_of
from moorings_core.config.backend_calls import await_backend, call_backend
from moorings_core.config.parameters import SECTIONS, capabilities, declaration, is_routed_outside
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.gateway import CONTROLLER
from moorings_core.ports.losses import Forecast, Loss, LossKind, ObjectName, Waiver
from moorings_core.ports.objects import Object, Resource, name_of
from moorings_core.ports.parameters import Capability
from moorings_core.ports.simulation import REAL_NODES

from .backend_swap import Spec, section_of
from .choice import RANGES, Choice, Section, config_of
from .cloud.address_users import GATEWAY_GROUP, GATEWAYS, with_routes
from .directives import runs_port
from .dns.forecast import forecast as dns_forecast
from .gateway.forecast import ingress_address_loss
from .outside.entrances import host_ports_of
from .stored_file import read_file

FOREIGN_PROXY = "kube-proxy or its replacement has to run on every node; only the probes of the real swap verify that"
GATEWAY_CLASSES = Resource(GATEWAY_GROUP, "v1", "gatewayclasses", "GatewayClass", False)
FUTURE_NODES = ObjectName("Node", "", "future nodes")
Ask = Callable[[Client, ClusterConfig, ClusterConfig], Awaitable[Forecast]]


async def forecast(client: Client, spec: Spec, source: Choice, target: Choice) -> Forecast:
    """Return the losses of a swap, and the refusals that need no node to find. Raises ApiError, BrokenBackend."""
    port = spec["port"]
    if port == "storage":
        from .storage.forecast import forecast as storage_forecast  # it imports the volume controllers

        return await storage_forecast(client, spec, source, target)
    if port == RANGES:
        from .ranges.forecast import forecast as ranges_forecast  # it imports the drain and the API's leases

        return await ranges_forecast(client, source, target)
    if port == "dns":
        return await dns_forecast(client, source, target)
    if port == "store":
        gap = await call_backend(target.backend, partial(_Gap, port, source, target))
        if Capability.DURABILITY in gap.missing and not gap.doubt:
            return Forecast(refusals=[f"the store {target.backend} loses all data when the server stops; choose a durable one"])
    if source == target or port not in LOSSES:
        return Forecast()
    own = await _ask_target(client, section_of(spec), source, target)
    losses = [*own.losses, *[loss async for loss in LOSSES[port](client, source, target) if loss.objects]]
    is_foreign_proxy = port == "services" and target.backend in EXTERNAL_NAMES and source.backend not in EXTERNAL_NAMES
    notes = [*own.notes, FOREIGN_PROXY] if is_foreign_proxy else own.notes
    return Forecast([await _with_routes(client, loss) for loss in losses], own.refusals, notes)


async def _ask_target(client: Client, section: Section, source: Choice, target: Choice) -> Forecast:
    declared = await call_backend(target.backend, partial(declaration, SECTIONS[str(section)], target.backend))
    if declared is None or not declared.forecast:
        return Forecast()
    text = await read_file(client)
    present = config_of(section.write(text, source))
    wanted = config_of(section.write(text, target))
    ask: Ask = await call_backend(target.backend, partial(resolve_name, declared.forecast))
    return await await_backend(target.backend, ask(client, present, wanted))


async def _with_routes(client: Client, loss: Loss) -> Loss:
    return replace(loss, objects=await with_routes(client, loss.objects)) if loss.kind is LossKind.ADDRESS else loss


def drains_nodes(port: str, source: Choice, target: Choice) -> bool:
    """Whether a swap hands the pods to another CNI plugin, or takes them from one."""
    return port == "network" and (source.backend in EXTERNAL_NAMES) != (target.backend in EXTERNAL_NAMES)


class _Gap:
    """The capabilities that a source declares and its target does not. A target that declares none may have them all the same."""

    def __init__(self, port: str, source: Choice, target: Choice) -> None:
        offered = capabilities(port, target.backend, target.parameters)
        self.present = capabilities(port, source.backend, source.parameters)
        self.missing = (self.present or frozenset()) - (offered or frozenset())
        self.has_nothing = offered == frozenset()
        self.doubt = f"unless {target.backend} provides this, which it does not declare" if offered is None else ""


async def _of_network(client: Client, source: Choice, target: Choice) -> AsyncIterator[Loss]:
    gap = await call_backend(target.backend, partial(_Gap, "network", source, target))
    if Capability.ENCRYPTION in gap.missing and len(names := await _nodes(client)) > 1:
        yield Loss(LossKind.ENCRYPTION, "the encryption of pod traffic between", names, gap.doubt)
    declared = declaration("network", target.backend)
    if Capability.NETWORK_POLICIES in gap.missing and not (declared and declared.filters_pods):
        kinds = (resources.NETWORK_POLICIES, *resources.CLUSTER_NETWORK_POLICIES)
        policies = {ObjectName.of(resource.kind, policy) for resource in kinds for policy in await all_of(client, resource)}
        yield Loss(LossKind.POLICIES, "the enforcement of the policies", sorted(policies), gap.doubt)
    if Capability.EGRESS_ADDRESSES in gap.missing:
        yield await _egress_loss(client, gap.doubt)
    if Capability.ROUTES in gap.missing:
        yield Loss(LossKind.ROUTE, "the routers' routes to the pods of", await _nodes(client), gap.doubt)
    nodes = await all_of(client, resources.NODES)
    absent = [ObjectName.of("Node", node) for node in nodes if runs_port(node, "network") and not is_ready(node)]
    yield Loss(LossKind.ROUTE, "the traffic to the pods of", absent, "a node that is not Ready follows when it returns, without probes")
    if drains_nodes("network", source, target):
        placement = Placement(nodes, await all_of(client, resources.PODS), (), workloads={"Job": await all_of(client, resources.JOBS)})
        pods = placement.pods_on(name for name, node in placement.nodes.items() if runs_port(node, "network"))
        for loss in placement.restart_losses(pod for pod in pods if not pod["spec"].get("hostNetwork")):
            yield loss
        if target.backend in EXTERNAL_NAMES:
            advice = "unless the other CNI plugin provides them, as with portmap"
            yield Loss(LossKind.ADDRESS, "the host ports of", await _host_ports(client), advice)
            advice = "unless the other CNI plugin masquerades their traffic, or the network has routes to them"
            yield Loss(LossKind.ROUTE, "the way out of the cluster for the pods of", await _nodes(client), advice)


async def _of_services(client: Client, source: Choice, target: Choice) -> AsyncIterator[Loss]:
    gap = await call_backend(target.backend, partial(_Gap, "proxy", source, target))
    hands_over = Capability.SESSION_HANDOVER in (gap.present or ()) and not gap.missing
    is_same_proxy = source.backend == target.backend or {source.backend, target.backend} <= set(EXTERNAL_NAMES)
    if not (hands_over or is_same_proxy):
        sticky = [service for service in await all_of(client, resources.SERVICES) if service["spec"].get("sessionAffinity") == "ClientIP"]
        names = [ObjectName.of("Service", service) for service in sticky]
        yield Loss(LossKind.FUNCTION, "the present sessions of", names, "their clients may get another pod once")


async def _of_cloud(client: Client, source: Choice, target: Choice) -> AsyncIterator[Loss]:
    gap = await call_backend(target.backend, partial(_Gap, "cloud", source, target))
    has_balancers = gap.present is None or Capability.LOAD_BALANCERS in gap.present
    if has_balancers and source.backend != target.backend:
        services = [_balanced(service, source.backend) for service in await all_of(client, resources.SERVICES) if ingress_of(service)]
        is_final = gap.has_nothing or Capability.LOAD_BALANCERS in gap.missing
        yield Loss(LossKind.ADDRESS, "the addresses of", services, "" if is_final else f"they get new ones from {target.backend}")
    declared = declaration("cloud", target.backend)
    was_asked = source.backend == target.backend and declared is not None and bool(declared.forecast)
    if Capability.EGRESS_ADDRESSES in gap.missing and not was_asked:
        yield await _egress_loss(client, "an address that is configured on a node's link keeps working")
    if Capability.ROUTES in gap.missing and is_routed_outside(config_of(await read_file(client)).network):
        advice = "swap to a network that needs no routes first"
        if source.backend == target.backend and declared and declared.leaves_routes:
            yield Loss(LossKind.ROUTE, "the routes to the pods of", [FUTURE_NODES], advice, Waiver.ALLOW_STRANDING)
        else:
            yield Loss(LossKind.ROUTE, "the routes to the pods of", await _nodes(client), advice, Waiver.ALLOW_STRANDING)


async def _of_gateway(client: Client, source: Choice, target: Choice) -> AsyncIterator[Loss]:
    gap = await call_backend(target.backend, partial(_Gap, "gateway", source, target))
    if Capability.ROUTES in gap.missing or (gap.present is None and gap.has_nothing):
        ingresses = await _served(client, resources.INGRESSES, "ingressClassName", resources.INGRESS_CLASSES, "controller")
        gateways = await _served(client, GATEWAYS, "gatewayClassName", GATEWAY_CLASSES, "controllerName")
        yield Loss(LossKind.ROUTE, "the addresses and routes of", [*ingresses, *gateways], gap.doubt)
    elif loss := await ingress_address_loss(client, source, target):
        yield loss


LOSSES = {"network": _of_network, "services": _of_services, "cloud": _of_cloud, "gateway": _of_gateway}


async def _nodes(client: Client) -> list[ObjectName]:
    return [ObjectName.of("Node", node) for node in await all_of(client, resources.NODES, labels=REAL_NODES)]


async def _host_ports(client: Client) -> list[ObjectName]:
    pods = [pod for pod in await all_of(client, resources.PODS) if is_expected_to_run(pod) and host_ports_of(pod)]
    return [ObjectName.of("Pod", pod, ", ".join(str(port["hostPort"]) for port in host_ports_of(pod))) for pod in pods]


async def _egress_loss(client: Client, advice: str) -> Loss:
    names = []
    for namespace in await all_of(client, resources.NAMESPACES):
        if addresses := egress_addresses.parse(egress_addresses.requested(namespace)).addresses:
            names.append(ObjectName.of("Namespace", namespace, ", ".join(addresses)))
    return Loss(LossKind.ADDRESS, "the egress addresses of the namespaces", names, advice)


def _balanced(service: Object, cloud: str) -> ObjectName:
    detail = ", ".join(addresses_of(service))
    if balancer_class := service["spec"].get("loadBalancerClass"):
        detail += f", if {cloud} serves its class {balancer_class}"
    return ObjectName.of("Service", service, detail)


async def _served(client: Client, resource: Resource, class_field: str, classes: Resource, controller_field: str) -> Sequence[ObjectName]:
    """Leave out the objects of other controllers' classes. If no class has a controller of moorings, any of them may be the backend's."""
    controllers = {name_of(item): item["spec"].get(controller_field, "") for item in await all_of(client, classes)}
    own = {name for name, controller in controllers.items() if controller == CONTROLLER}
    foreign = controllers.keys() - own if own else set()
    objects = [item for item in await all_of(client, resource) if item["spec"].get(class_field) not in foreign]
    return [ObjectName.of(resource.kind, item, resource.kind) for item in objects]
