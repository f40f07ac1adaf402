"""What users name as a source or target, resolved to a network namespace.

    node-1, client, spine-1      a device of the topology; it wins over a pod of that name
    pod/web, shop/pod/web        a pod of the namespace `default`, or of `shop`
    web                          a pod of `default`, else the only pod of that name
    app=web, shop/pod/app=web    the running pods that a label selector matches, in `default` or in `shop`
    deploy/web, shop/sts/db      the running pods of a workload; also ds/ and job/, and kubectl's long forms
    svc/db, shop/svc/db          the running pods that a Service selects, ready or not

Devices and the names of pods need no API server.
"""

import os
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base.scheme.selectors import parse_labels
from moorings_core.base.suggestions import nearest
from moorings_core.client import resources
from moorings_core.kernel.namespaces import is_netns
from moorings_core.kernel.rtnetlink import connect
from moorings_core.kernel.rtnetlink.objects import SCOPE_UNIVERSE
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object, labels_of, name_of, namespace_of, owner_references_of

from . import name_grammar
from .access import api_snapshot
from .lab import Lab, LabError
from .name_grammar import Reference
from .networking import egress_layout
from .node import node_processes, sandboxes
from .topology.model import Device, Topology

MAX_TEXT = 1024
RESOURCES = {
    "deploy": resources.DEPLOYMENTS,
    "sts": resources.STATEFUL_SETS,
    "ds": resources.DAEMON_SETS,
    "job": resources.JOBS,
    "svc": resources.SERVICES,
}


class NoSuchEndpoint(LabError):
    """Nothing that runs in the lab has that name, or those labels."""

    exit_code = 4


class BadEndpoint(LabError):
    """The text is malformed or ambiguous."""

    exit_code = 2


@dataclass(frozen=True, slots=True)
class Endpoint:
    """A device or a running pod."""

    name: str
    kind: str
    """`pod`, or the kind of the device"""
    netns: str
    """the path of its network namespace, for `call_in` and nsenter; it does not exist while a node is off"""
    node: str
    """the device that it is, or that it runs on"""
    addresses: tuple[str, ...]
    """without prefix, IPv4 first"""
    namespace: str = ""
    """a pod's namespace in the cluster"""
    host_network: bool = False
    """whether it is a pod in its node's network namespace"""
    pid: int = 0
    """a process that lasts as long as it does: a pod's pause process or a node's PID 1; 0 without one"""
    resolv_conf: Path | None = None
    hosts_file: Path | None = None

    def __str__(self) -> str:
        """Return the text that resolves to this endpoint."""
        return f"{self.namespace}/pod/{self.name}" if self.kind == "pod" else self.name


def resolve(lab: Lab, text: str, namespace: str = "default") -> Endpoint:
    """Return one endpoint that is powered on; of a selector's pods the first by name. Raises NoSuchEndpoint, BadEndpoint, LabError."""
    endpoint = resolve_all(lab, text, namespace)[0]
    if not is_netns(endpoint.netns):
        raise LabError(f"{endpoint} is off: `moorings up {lab.state.name}` starts it")
    return endpoint


def resolve_all(lab: Lab, text: str, namespace: str = "default") -> list[Endpoint]:
    """Return all that a text means, at least one; a node may be off. Raises as `resolve`."""
    if not 0 < len(text) <= MAX_TEXT:
        raise BadEndpoint(f"a node, host, router, KIND/NAME or label selector has 1 to {MAX_TEXT} characters, not {len(text)}")
    topology = lab.topology
    for device in topology.devices:
        if device.name == text:
            return [_of_device(lab, topology, device)]
    reference = name_grammar.parse(text, namespace)
    if reference is None:
        return [_named(lab, text, namespace, is_bare=True)]
    if reference.kind != "pod":
        return pods_of(lab, object_of(lab, reference), reference)
    namespace = reference.namespace
    text = reference.name
    if not reference.is_selector:
        return [_named(lab, text, namespace, is_bare=False)]
    if selection := select(lab, text, namespace):
        return selection
    raise NoSuchEndpoint(f"no running pod in namespace {namespace} matches {text!r}; for another namespace write NAMESPACE/pod/{text}")


def select(lab: Lab, selector: str, namespace: str = "default") -> list[Endpoint]:
    """Return the running pods that a selector matches, terminating ones last. namespace "": all. Raises BadEndpoint, LabError."""
    try:
        parse_labels(selector)
    except (MooringsError, ValueError) as error:
        raise BadEndpoint(f"{selector!r} is not a label selector: {error}") from None
    return _running(lab, api_snapshot.list_of(lab, resources.PODS, namespace, selector))


def object_of(lab: Lab, reference: Reference) -> Object:
    """Return a workload or Service. Raises NoSuchEndpoint, LabError."""
    resource = RESOURCES[reference.kind]
    objects = {name_of(obj): obj for obj in api_snapshot.list_of(lab, resource, reference.namespace)}
    if reference.name not in objects:
        similar = nearest(reference.name, objects)
        hint = f"did you mean {reference.kind}/{similar}?" if similar else f"see `kubectl get {resource.plural} -A`"
        raise NoSuchEndpoint(f"namespace {reference.namespace} has no {resource.kind} {reference.name!r}: {hint}")
    return objects[reference.name]


def pods_of(lab: Lab, obj: Object, reference: Reference) -> list[Endpoint]:
    """Return the running pods of a workload or Service, at least one. Raises NoSuchEndpoint, BadEndpoint, LabError."""
    if reference.kind == "svc":
        labels = obj["spec"].get("selector")
        if not labels:
            raise BadEndpoint(f"{reference} has no selector, and so no pods: name its endpoints")
        members = select(lab, ",".join(f"{key}={value}" for key, value in labels.items()), reference.namespace)
    else:
        members = _owned(lab, reference)
    if not members:
        raise NoSuchEndpoint(f"{reference} has no running pod: see `kubectl get pods -n {reference.namespace}`")
    return members


def _owned(lab: Lab, workload: Reference) -> list[Endpoint]:
    candidates = api_snapshot.list_of(lab, resources.PODS, workload.namespace)
    return _running(lab, (pod for pod in candidates if belongs(pod, workload)))


def belongs(pod: Object, workload: Reference) -> bool:
    """Go by owners, because a workload's selector may also match the pods of its canary."""
    expected = (RESOURCES[workload.kind].kind, workload.name)
    if workload.kind == "deploy":
        expected = ("ReplicaSet", f"{workload.name}-{labels_of(pod).get('pod-template-hash')}")
    return any((owner["kind"], owner["name"]) == expected for owner in owner_references_of(pod))


def _running(lab: Lab, objects: Iterable[Object]) -> list[Endpoint]:
    is_terminating = {
        (namespace_of(pod), name_of(pod), pod["spec"].get("nodeName")): "deletionTimestamp" in pod["metadata"] for pod in objects
    }
    names = {node for _, _, node in is_terminating}
    nodes = [device for device in devices(lab) if device.name in names]
    matches = _pods_on(lab, nodes, lambda node, sandbox: (sandbox.namespace, sandbox.name, node.name) in is_terminating)
    return sorted(matches, key=lambda pod: is_terminating[pod.namespace, pod.name, pod.node])


def devices(lab: Lab) -> list[Endpoint]:
    """Return all devices of the topology."""
    topology = lab.topology
    return [_of_device(lab, topology, device) for device in topology.devices]


def pods(lab: Lab, namespace: str = "", name: str = "") -> list[Endpoint]:
    """Return the running pods in the order of their names; all, or those of a namespace or with a name."""
    machines = {plan.node.name for plan in lab.plans if lab.distribution.runs_pods(plan)}
    nodes = [device for device in devices(lab) if device.name in machines]
    return _pods_on(lab, nodes, lambda _, sandbox: namespace in ("", sandbox.namespace) and name in ("", sandbox.name))


def _pods_on(lab: Lab, nodes: Iterable[Endpoint], is_wanted: Callable[[Endpoint, sandboxes.Sandbox], bool]) -> list[Endpoint]:
    endpoints: list[Endpoint] = []
    for node in nodes:
        for sandbox in sandboxes.running(lab.layout, node.name):
            if is_wanted(node, sandbox):
                with suppress(OSError):  # it has just ended
                    endpoints.append(_of_sandbox(node, sandbox))
    return sorted(endpoints, key=str)


def _named(lab: Lab, name: str, namespace: str, *, is_bare: bool) -> Endpoint:
    candidates = pods(lab, "" if is_bare else namespace, name)
    matches = [pod for pod in candidates if pod.namespace == namespace] or candidates
    if len(matches) > 1:
        places = ", ".join(f"{pod} on {pod.node}" for pod in matches[:5])
        raise BadEndpoint(f"several pods are named {name!r}: {places}. Write NAMESPACE/pod/NAME, or a label selector")
    if not matches:
        known = {endpoint.name: str(endpoint) for endpoint in (*pods(lab), *devices(lab))}
        hint = f"did you mean {known[similar]}?" if (similar := nearest(name, known)) else "see `kubectl get pods -A -o wide`"
        subject = f"node, host, router or running pod {name!r}" if is_bare else f"running pod {name!r} in namespace {namespace}"
        raise NoSuchEndpoint(f"lab {lab.state.name} has no {subject}: {hint}")
    return matches[0]


def _of_device(lab: Lab, topology: Topology, device: Device) -> Endpoint:
    addresses = [address for link in topology.links_of(device.name) for address in link.end(device.name).addresses]
    pid = node_processes.first_process(lab.layout, device.name)
    return Endpoint(
        name=device.name,
        kind=device.kind,
        netns=device.netns or f"/proc/{os.getpid()}/ns/net",
        node=device.name,
        addresses=_ipv4_first([address.partition("/")[0] for address in (*addresses, *device.addresses)]),
        pid=pid,
        resolv_conf=egress_layout.resolv_conf(lab.layout),
        hosts_file=Path(f"/proc/{pid}/root/etc/hosts") if pid else None,
    )


def _of_sandbox(node: Endpoint, sandbox: sandboxes.Sandbox) -> Endpoint:
    addresses = node.addresses
    if sandbox.netns:
        with connect(sandbox.netns) as connection:
            addresses = _ipv4_first([str(entry.address.ip) for entry in connection.addresses() if entry.scope == SCOPE_UNIVERSE])
    return Endpoint(
        name=sandbox.name,
        kind="pod",
        netns=sandbox.netns or node.netns,
        node=node.name,
        addresses=addresses,
        namespace=sandbox.namespace,
        host_network=not sandbox.netns,
        pid=sandbox.pid,
        resolv_conf=sandbox.resolv_conf,
        hosts_file=sandbox.hosts_file,
    )


def _ipv4_first(addresses: list[str]) -> tuple[str, ...]:
    return tuple(sorted(dict.fromkeys(addresses), key=lambda address: ":" in address))
