"""The Node objects of simulated nodes. Pure."""

from collections.abc import Iterator, Sequence
from fractions import Fraction
from functools import cache
from typing import NamedTuple

from moorings_core.base.values.quantity import render
from moorings_core.ports.conditions import dated
from moorings_core.ports.objects import Object
from moorings_core.ports.simulation import SIMULATED, SimulatedGroup

from .addresses import NodeAddresses

OWNER = "moorings.dev/simulated-by"
"""Node annotation: metadata.name of the cluster file that has the node"""
DECLARED = "moorings.dev/simulated-with"
"""Node annotation: the keys of the labels and taints that are the cluster file's, so that those are removed which it no longer has"""
ZONE = "topology.kubernetes.io/zone"
VERSION = "v1.37.2+simulated"
CONDITIONS = (
    {"type": "MemoryPressure", "status": "False", "reason": "KubeletHasSufficientMemory", "message": "the node has sufficient memory"},
    {"type": "DiskPressure", "status": "False", "reason": "KubeletHasNoDiskPressure", "message": "the node has no disk pressure"},
    {"type": "PIDPressure", "status": "False", "reason": "KubeletHasSufficientPID", "message": "the node has sufficient PIDs"},
    {"type": "Ready", "status": "True", "reason": "KubeletReady", "message": "the node is simulated"},
)
INFO = dict.fromkeys(("machineID", "systemUUID", "bootID", "kubeProxyVersion", "kernelVersion"), "") | {
    "osImage": "simulated",
    "containerRuntimeVersion": "simulated://",
    "kubeletVersion": VERSION,
    "operatingSystem": "linux",
    "architecture": "amd64",
}


class Declared(NamedTuple):
    """A node as the cluster file has it."""

    name: str
    group: SimulatedGroup
    zone: str

    @property
    def labels(self) -> dict[str, str]:
        """Its labels."""
        usual = {"kubernetes.io/hostname": self.name, "kubernetes.io/os": "linux", "kubernetes.io/arch": "amd64"}
        return {**usual, **({ZONE: self.zone} if self.zone else {}), **self.group.labels, SIMULATED: "true"}

    @property
    def keys(self) -> str:
        """The value of the annotation DECLARED."""
        labels = [*([ZONE] if self.zone else []), *self.group.labels]
        return ",".join([*labels, *(f"{taint['key']}:{taint['effect']}" for taint in self.group.taints)])

    @property
    def capacity(self) -> dict[str, str]:
        """Its resources, in canonical form."""
        group = self.group
        usual = {"cpu": _quantity(round(group.cpu * 1000), 1000), "pods": _quantity(group.pods)}
        binary = {"memory": group.memory, "ephemeral-storage": group.ephemeral_storage}
        extended = {name: _quantity(amount, binary=name.startswith("hugepages-")) for name, amount in group.resources.items()}
        return usual | {name: _quantity(amount, binary=True) for name, amount in binary.items()} | extended


@cache
def _quantity(amount: int, parts: int = 1, *, binary: bool = False) -> str:
    return render(Fraction(amount, parts), binary=binary)


def declared_nodes(groups: Sequence[SimulatedGroup]) -> Iterator[Declared]:
    """Yield every node; those of a group take its zones in turn."""
    for group in groups:
        for i, name in enumerate(group.names):
            yield Declared(name, group, group.zones[i % len(group.zones)] if group.zones else "")


def new_node(declared: Declared, owner: str, cidrs: Sequence[str], now: str, *, ready: bool) -> Object:
    """Return a Node to create. It brings its pod range, so that it takes none of the real nodes'."""
    metadata = {"name": declared.name, "labels": declared.labels, "annotations": {OWNER: owner, DECLARED: declared.keys}}
    spec = {"podCIDR": cidrs[0], "podCIDRs": list(cidrs), "taints": [dict(taint) for taint in declared.group.taints]}
    addresses = [{"type": "InternalIP", "address": address} for address in NodeAddresses(cidrs).own]
    addresses.append({"type": "Hostname", "address": declared.name})
    status = {"capacity": declared.capacity, "allocatable": declared.capacity, "addresses": addresses, "nodeInfo": INFO}
    node = {"apiVersion": "v1", "kind": "Node", "metadata": metadata, "spec": spec, "status": status}
    return with_ready(node, now) if ready else node


def with_ready(node: Object, now: str) -> Object:
    """Return a Node with the conditions of a healthy one. Conditions of other types stay."""
    known = {each["type"]: each for each in node["status"].get("conditions") or ()}
    conditions = [dated(wanted | {"lastHeartbeatTime": now}, known.pop(wanted["type"], None), now) for wanted in CONDITIONS]
    return {**node, "status": {**node["status"], "conditions": [*conditions, *known.values()]}}


def as_declared(node: Object, declared: Declared) -> Object:
    """Return a Node with the labels and taints of the cluster file in place of those that an earlier one gave it."""
    metadata, spec = node["metadata"], node["spec"]
    replaced = {*metadata["annotations"].get(DECLARED, "").split(","), *declared.keys.split(",")}
    labels = {key: value for key, value in metadata["labels"].items() if key not in replaced} | declared.labels
    taints = [taint for taint in spec.get("taints") or () if f"{taint['key']}:{taint['effect']}" not in replaced]
    metadata = {**metadata, "labels": labels, "annotations": {**metadata["annotations"], DECLARED: declared.keys}}
    return {**node, "metadata": metadata, "spec": {**spec, "taints": [*map(dict, declared.group.taints), *taints]}}
