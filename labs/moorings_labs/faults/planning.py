"""From what a user asks for to a checked record. Changes nothing."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any

from moorings_core.ports.objects import spec_of
from moorings_labs import endpoints, name_grammar
from moorings_labs.access import api_snapshot
from moorings_labs.endpoints import BadEndpoint
from moorings_labs.lab import Lab
from moorings_labs.node import node_processes

from . import cloud, components, containers, kinds, narrowing, processes, quorums, targets
from .keywords import OPTIONS_BY_KIND, Option, flag
from .processes import FaultError
from .records import FaultRecord, Options

POD_OPTIONS = ("replica", "share", "clients", "container", "volume", "drift", "offset")
"""The options that only pods as a target can have"""


@dataclass(frozen=True, slots=True)
class Request:
    """A fault to inject. duration: seconds; owner: the PID of a process with whose end it heals; 0 for neither."""

    kind: str
    target: str
    options: Options
    namespace: str = "default"
    duration: float = 0
    owner: int = 0


def build_request(kind: str, target: str, given: Mapping[str, object]) -> Request:
    """Return the request for options as `Cluster.fault` and the command take them, with the kind's defaults. Raises FaultError."""
    if kind not in OPTIONS_BY_KIND:
        raise FaultError(f"there is no fault {kind!r}: choose from {', '.join(OPTIONS_BY_KIND)}")
    declarations = OPTIONS_BY_KIND[kind]
    if unknown := given.keys() - declarations.keys():
        raise FaultError(f"No such option '{flag(min(unknown))}'. {kind} takes {', '.join(map(flag, declarations))}")
    values: dict[str, Any] = {}
    for name, option in declarations.items():
        if name in given or option.default:
            values[name] = _parse(name, option, given.get(name, option.default))
        elif option.is_required:
            raise FaultError(f"Missing option '{flag(name)}'.")
    for other in ("peer", "one_way", "program", "port", "every"):
        if values.get("component") and values.get(other):
            raise FaultError(f"give --component or {flag(other)}, not both")
    if values.get("clients") and (not values.get("share") or values.get("peer")):
        raise FaultError("--clients needs --share, and does not go with --peer")
    if kind == "truncate" and not values.get("program") and not values["file"].startswith("/"):
        raise FaultError("Missing option '--program'. For a file in pods, begin its path with /")
    namespace = values.pop("namespace")
    duration = values.pop("duration", 0)
    owner = values.pop("owner", 0)
    return Request(kind, target, Options(**values), namespace, duration, owner)


def _parse(name: str, option: Option, value: object) -> object:
    is_switch = option.parser is bool
    if isinstance(value, bool) != is_switch:
        raise FaultError(f"Option '{flag(name)}' {'does not take' if is_switch else 'requires'} a value.")
    try:
        return value if is_switch else option.parser(str(value))
    except ValueError as error:
        raise FaultError(f"Invalid value for '{flag(name)}': {error}") from None


@api_snapshot.taken()
def plan(lab: Lab, request: Request) -> FaultRecord:
    """Return a record without ID and times. Raises FaultError, LabError, NotInTopology."""
    if narrowing.ADDRESS_START.match(request.target):
        raise FaultError(f"an address can't be a target: name the pods or device that talk to it, and add --peer {request.target[:60]}")
    target = targets.Target("cloud") if request.kind in cloud.KINDS else targets.resolve(lab, request.target, request.namespace)
    fault = FaultRecord(
        id="",
        kind=request.kind,
        target=request.target,
        target_type=target.type,
        namespace=request.namespace,
        devices=target.devices,
        nodes=target.nodes,
        links=target.links,
        pods=target.pods,
        options=request.options,
        owner=node_processes.identity(request.owner),
    )
    if request.owner and not fault.owner:
        raise FaultError(f"--owner {request.owner}: there is no such process")
    _check_target(lab, fault)
    if request.options.peer:
        fault = _with_peer(lab, fault)
    if request.options.replica or request.options.share:
        fault = _with_share(lab, fault)
    if request.options.container:
        containers.require(lab, fault)
    if request.kind == "power-cut" and fault.pods:
        nodes = tuple(sorted({pod.node for pod in fault.pods}))
        fault = replace(fault, nodes=nodes, devices=nodes)
    return replace(fault, ports=narrowing.ports_of(lab, fault), unit=kinds.of(fault).unit, boots=_boots(lab, fault))


def _check_target(lab: Lab, fault: FaultRecord) -> None:
    kind = kinds.of(fault)
    options = fault.options
    allowed = ("node",) if options.component else kind.targets
    if options.program:
        allowed = tuple(each for each in allowed if each != "pods") or ("node",)
    for_pods = (*POD_OPTIONS, "every") if fault.kind == "clock" else POD_OPTIONS
    if fault.target_type != "pods" and (name := next((name for name in for_pods if getattr(options, name)), "")):
        raise FaultError(f"{flag(name)} is for pods, such as sts/db, and {fault.target} is a {fault.target_type}")
    if fault.kind == "truncate" and fault.target_type == "node" and not options.program:
        raise FaultError("Missing option '--program'.")
    if fault.target_type not in allowed:
        subject = f"{fault.kind}{' --component' if options.component else ' --program' if options.program else ''}"
        raise FaultError(f"{subject} can't hit the {fault.target_type} {fault.target}; its targets are: {', '.join(allowed)}")
    if not (kind.is_network or fault.nodes or fault.pods or fault.target_type == "cloud"):
        raise FaultError(f"{fault.target} has no nodes")
    for node in fault.nodes:
        if options.component:
            components.require(lab, node, options.component)
        if options.program:
            processes.process_of(lab, node, options.program)


def _with_peer(lab: Lab, fault: FaultRecord) -> FaultRecord:
    refusal = "--peer is for traffic between nodes, routers, racks, pods and addresses, not links or switches"
    if fault.target_type in ("link", "switch"):
        raise FaultError(refusal)
    if ranges := narrowing.ranges_of(fault.options.peer):
        return replace(fault, peer_ranges=ranges)
    try:
        peer = targets.resolve(lab, fault.options.peer, fault.namespace)
    except BadEndpoint:
        if service := narrowing.service_of(fault.options.peer, fault.namespace):
            return replace(fault, peer_ranges=narrowing.endpoint_addresses(lab, service))
        raise
    if peer.type in ("link", "switch"):
        raise FaultError(refusal)
    if peer.type == "node":
        processes.require_running(lab, fault.options.peer)
    return replace(fault, peer_devices=peer.devices, peer_pods=peer.pods)


def _with_share(lab: Lab, fault: FaultRecord) -> FaultRecord:
    options = fault.options
    sides = quorums.split(fault.pods, _replica(lab, fault), options.share)
    if not options.share or options.peer not in ("", fault.target) or "peer" not in OPTIONS_BY_KIND[fault.kind]:
        if options.share == "bridge":
            raise FaultError("--share bridge is for faults of the network between the target's own pods")
        return replace(fault, pods=sides.chosen)
    if not sides.others or (len(fault.pods) == 1 and options.clients != "others"):
        raise FaultError(f"--share {options.share} leaves no other side, as {fault.target} has {len(fault.pods)} running pods")
    fault = replace(fault, options=replace(options, peer=fault.target))
    if options.clients in ("", "both") or (options.clients, options.share) == ("chosen", "all"):
        return replace(fault, pods=sides.chosen, peer_pods=sides.others)
    cut_off, reached = (sides.others, sides.chosen) if options.clients == "chosen" else (sides.chosen, sides.others)
    replicas = {pod.uid for pod in fault.pods}
    clients = [pod for pod in targets.all_pods(lab) if pod.port and pod.uid not in replicas]
    hosts = tuple(host.name for host in lab.topology.of_kind("host"))
    return replace(fault, pods=cut_off, peer_pods=(*reached, *clients), peer_devices=hosts)


def _replica(lab: Lab, fault: FaultRecord) -> str:
    """In a StatefulSet a number means the same pod, whichever others are down."""
    replica = fault.options.replica
    reference = name_grammar.parse(fault.target, fault.namespace)
    if not (replica.isdecimal() and reference and reference.kind == "sts"):
        return replica
    ordinals = spec_of(endpoints.object_of(lab, reference)).get("ordinals", {})
    return f"{reference.name}-{ordinals.get('start', 0) + int(replica)}"


def _boots(lab: Lab, fault: FaultRecord) -> dict[str, str]:
    kind = kinds.of(fault)
    if not kind.needs_power or (kind.is_network and fault.target_type != "node"):
        return {}
    nodes = {*fault.nodes, *(pod.node for pod in fault.pods)}
    for node in nodes:
        processes.require_running(lab, node)
    return {node: node_processes.identity(node_processes.pid_of(lab.layout, node)) for node in nodes}
