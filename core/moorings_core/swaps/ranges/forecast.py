"""What a change of the ranges takes away, and why it can't be made. Only reads, in a server or in a command."""

import asyncio
import time
from collections.abc import Iterator, Mapping, Sequence

from moorings_core.base.addresses import parse_address
from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.base.component_helpers.workload_health import owner_of
from moorings_core.base.name_lists import some
from moorings_core.client import resources
from moorings_core.client.paging import all_of
from moorings_core.config.cluster_map import FILE, NAMESPACE
from moorings_core.config.range_record import DEFAULT_SERVICE_CIDR, FROM_FILE
from moorings_core.kubernetes.api.identity_lease import address_of, is_live
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.losses import Forecast, Loss, LossKind, ObjectName, Waiver, enumeration
from moorings_core.ports.objects import Object, annotations_of, labels_of, name_of, spec_of
from moorings_core.ports.ranges import is_within, versions_of
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.swaps.choice import RANGES, Choice, Section, config_of
from moorings_core.swaps.stored_file import read_config_map

from . import refusals
from .change import RangeChange, present_ranges, ranges_of
from .mentions import mention_in
from .renewal import outdated_pods
from .retirement import retirement_note
from .service_ranges import FAMILIES, cluster_ips, prefers_both

LAST_APPLIED = "kubectl.kubernetes.io/last-applied-configuration"
POLICIES = (resources.NETWORK_POLICIES, *resources.CLUSTER_NETWORK_POLICIES)


async def forecast(client: Client, source: Choice, target: Choice) -> Forecast:
    """Return the losses, refusals and notes of a swap of the ranges. Raises ApiError."""
    config_map = await read_config_map(client)
    config = config_of(Section(RANGES).write(config_map["data"][FILE], target))
    change = RangeChange(present_ranges(config_map, source), ranges_of(target))
    nodes = await all_of(client, resources.NODES, labels=REAL_NODES)
    services = await all_of(client, resources.SERVICES)
    service_cidrs = await all_of(client, resources.SERVICE_CIDRS)
    moves_pods = change.moves_pods(nodes)
    leaving = _leaving_addresses(change, services, service_cidrs)
    obstacles = [
        *refusals.of_ranges(change, config, [cidr for each in service_cidrs for cidr in spec_of(each)["cidrs"]]),
        *refusals.of_nodes(change, config, nodes),
        *refusals.of_platform(change, config, moves_pods=moves_pods),
        *_of_services(change, leaving),
        *_of_headless(change, services),
        *await _of_servers(client, change),
    ]
    if obstacles:
        return Forecast(refusals=obstacles)
    parts = [await _of_mentions(client, change, config, services), _of_families(change, leaving, services)]
    parts += [await _of_renewal(client, change, nodes)] if moves_pods else [Forecast(notes=["no pod restarts"])]
    if change.former_pods and config.network.backend == "wireguard":
        parts.append(Forecast(notes=[retirement_note(change.former_pods)]))
    return Forecast([loss for part in parts for loss in part.losses if loss.objects], notes=[note for part in parts for note in part.notes])


async def _of_servers(client: Client, change: RangeChange) -> list[str]:
    leases = await all_of(client, resources.LEASES, NAMESPACE, labels=resources.API_SERVER_LEASES)
    addresses = [address_of(lease) for lease in leases if is_live(lease, time.time())]
    new = [*change.new_pods, *change.new_services]
    if inside := [address for address in addresses if parse_address(address) and is_within(address, new)]:
        return [f"a new range contains the addresses of the servers {some(inside)}: choose another range"]
    return []


def _leaving_addresses(change: RangeChange, services: Sequence[Object], service_cidrs: Sequence[Object]) -> list[tuple[Object, str]]:
    """Return each ClusterIP that no range would contain, with its Service. A user's own ServiceCIDR keeps those of a family that stays."""
    own = (each for each in service_cidrs if name_of(each) != DEFAULT_SERVICE_CIDR and FROM_FILE not in labels_of(each))
    versions = versions_of(change.wanted.services)
    staying = [*change.wanted.services, *(cidr for each in own for cidr in spec_of(each)["cidrs"] if versions_of([cidr])[0] in versions)]
    return [(service, address) for service in services for address in cluster_ips(service) if not is_within(address, staying)]


def _of_services(change: RangeChange, leaving: Sequence[tuple[Object, str]]) -> Iterator[str]:
    """Only the second address of a Service that prefers two families can be taken away, and only with its family."""
    versions = versions_of(change.wanted.services)
    bound = [
        str(ObjectName.of("Service", service, address))
        for service, address in leaving
        if not (prefers_both(service) and address != cluster_ips(service)[0] and versions_of([address])[0] not in versions)
    ]
    if bound:
        advice = "delete them, or set their ipFamilyPolicy to SingleStack where it is their second address"
        yield f"{refusals.SERVICES} would no longer contain the addresses of the Services {enumeration(bound)}: {advice}"


def _of_headless(change: RangeChange, services: Sequence[Object]) -> Iterator[str]:
    """They have no ClusterIP to lose, but the API would refuse every update of one that needs a former family."""
    former = {FAMILIES[version] for version in versions_of(change.present.services) if version not in versions_of(change.wanted.services)}
    bound = []
    for service in services:
        families = spec_of(service).get("ipFamilies") or []
        needed = families[:1] if prefers_both(service) else families
        if spec_of(service).get("selector") and not cluster_ips(service) and former.intersection(needed):
            bound.append(str(ObjectName.of("Service", service)))
    if bound:
        yield f"the headless Services {enumeration(bound)} need {min(former)}: delete them, or create them again without that family"


def _of_families(change: RangeChange, leaving: Sequence[tuple[Object, str]], services: Sequence[Object]) -> Forecast:
    names = [ObjectName.of("Service", service, address) for service, address in leaving]
    losses = [Loss(LossKind.ADDRESS, "the second addresses of", names, "their first addresses stay")]
    if len(versions_of(change.wanted.services)) <= len(versions_of(change.present.services)):
        return Forecast(losses)
    gaining = [str(ObjectName.of("Service", service)) for service in services if prefers_both(service)]
    return Forecast(losses, notes=[f"these Services get a second address: {enumeration(gaining)}"] if gaining else [])


async def _of_renewal(client: Client, change: RangeChange, nodes: Sequence[Object]) -> Forecast:
    pods = await all_of(client, resources.PODS)
    outdated = outdated_pods(pods, set(map(name_of, nodes)), change.wanted.pods)
    budgets = await all_of(client, resources.POD_DISRUPTION_BUDGETS)
    placement = Placement(nodes, pods, (), budgets=budgets, workloads={"Job": await all_of(client, resources.JOBS)})
    unowned = [ObjectName.of("Pod", pod) for pod in outdated if not owner_of(pod)]
    advice = "no controller would replace them, so they restart in place, or end if their restartPolicy is Never"
    losses = [*placement.restart_losses(outdated), Loss(LossKind.POD, "the processes of", unowned, advice, Waiver.ALLOW_UNOWNED_PODS)]
    count = f"pods that get new addresses: {len(outdated)}; they are evicted node by node, within their budgets"
    return Forecast(losses, notes=[count, *placement.budget_notes(map(name_of, nodes))])


async def _of_mentions(client: Client, change: RangeChange, config: ClusterConfig, services: Sequence[Object]) -> Forecast:
    """A policy is certain to change its meaning. Of other text, only its owner knows."""
    if not (change.new_pods or change.former_pods):
        return Forecast()
    policies = {ObjectName.of(kind.kind, each): spec_of(each) for kind in POLICIES for each in await all_of(client, kind)}
    others: dict[str, object] = {
        "network.parameters": config.network.parameters,
        "gateway.parameters": config.gateway.parameters,
        "services.dns": [config.services.dns.allow_queries_from, config.services.dns.allow_metrics_from],
    }
    others |= {f"Service {ObjectName.of('', each)}": spec_of(each).get("loadBalancerSourceRanges") for each in services}
    others |= {f"Ingress {ObjectName.of('', each)}": _own_annotations(each) for each in await all_of(client, resources.INGRESSES)}
    config_maps = (each for each in await all_of(client, resources.CONFIG_MAPS) if not _is_of_moorings(each))
    others |= {f"ConfigMap {ObjectName.of('', each)}": each.get("data") for each in config_maps}
    return await asyncio.to_thread(_judge_mentions, change, policies, others)


def _judge_mentions(change: RangeChange, policies: Mapping[ObjectName, object], others: Mapping[str, object]) -> Forecast:
    mentions = {name: found for name, spec in policies.items() if (found := mention_in(spec, change))}
    affected = [name._replace(detail=str(found)) for name, found in mentions.items() if not found.is_prepared]
    advice = f"they name pods by address: have them name {', '.join(change.wanted.pods)} too, or select pods by labels"
    named = [f"{name} ({found})" for name, found in mentions.items() if found.is_prepared]
    named += [f"{name} ({found})" for name, tree in others.items() if (found := mention_in(tree, change))]
    notes = [f"check what mentions the pods' ranges: {enumeration(named)}"] if named else []
    return Forecast([Loss(LossKind.POLICIES, "the present effect of the policies", affected, advice)], notes=notes)


def _own_annotations(obj: Object) -> list[str]:
    return [value for key, value in annotations_of(obj).items() if key != LAST_APPLIED]


def _is_of_moorings(config_map: Object) -> bool:
    name = ObjectName.of("ConfigMap", config_map)
    return name.namespace == NAMESPACE and name.name.startswith("moorings")
