"""What a Node says of the machine that it runs on, and what becomes of Nodes whose machines have stopped or are gone. No I/O.

Source: the cloud node controller and the cloud node lifecycle controller of k8s.io/cloud-provider.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable
from ipaddress import ip_address
from typing import Literal

from moorings_cloud.engine.provider import Instance
from moorings_core.base.component_helpers.node_addresses import internal_ips
from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.ports import timestamps
from moorings_core.ports.cloud import PROVIDED_IP, UNINITIALIZED
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.machines import SPOT_LABEL
from moorings_core.ports.objects import Object, annotations_of, labels_of, name_of, resource_version_of, status_of
from moorings_core.ports.sites import nat_address

from .nodes import is_of

SHUTDOWN = "node.cloudprovider.kubernetes.io/shutdown"
OUT_OF_SERVICE = {"key": "node.kubernetes.io/out-of-service", "value": "machine-stopped", "effect": "NoExecute"}
"""Deletes a node's pods and detaches their disks. The value tells it from an administrator's. Source: KEP-2268"""
TYPE = ("node.kubernetes.io/instance-type", "beta.kubernetes.io/instance-type")
ZONE = ("topology.kubernetes.io/zone", "failure-domain.beta.kubernetes.io/zone")
REGION = ("topology.kubernetes.io/region", "failure-domain.beta.kubernetes.io/region")
RESERVED = re.compile(r"(^|\.)(kubernetes|k8s)\.io/")
Fate = Literal["", "delete", "shut down", "started"]


class WrongAddress(MooringsError):
    """A node has an address that its machine does not have."""


class Machines:
    """The machines of a list, found by the nodes that run on them."""

    def __init__(self, instances: Iterable[Instance] = (), nodes: Collection[Object] = ()) -> None:
        """nodes: all, for a list of all machines. Only machines that none of them names can be found by an address."""
        self._by_id = {each.provider_id: each for each in instances}
        self._by_name: defaultdict[str, list[Instance]] = defaultdict(list)
        taken = {node["spec"].get("providerID") or name_of(node) for node in nodes}
        self._by_address: defaultdict[str, set[str]] = defaultdict(set)
        for each in self._by_id.values():
            is_free = bool(nodes) and each.state == "running" and taken.isdisjoint((each.provider_id, *each.names))
            for kind, address in each.addresses:
                if is_free and kind == "InternalIP":
                    self._by_address[address].add(each.provider_id)
            for name in each.names:
                self._by_name[name].append(each)

    def __bool__(self) -> bool:
        return bool(self._by_id)

    def of(self, node: Object) -> Instance | None:
        """Return the machine of a node: by its providerID, else by its name, and by its addresses where several or none have that.

        An address alone counts only for a node that waits for this cloud: a host elsewhere may have the same private one.
        """
        if provider_id := node["spec"].get("providerID"):
            return self._by_id.get(provider_id)
        if nat_address(node):  # its name and private address may be those of a machine, with which it would be deleted
            return None
        named = self._by_name.get(name_of(node), [])
        own = set(internal_ips(node))
        if not named and has_taint(node, UNINITIALIZED):
            owners = {owner for address in own for owner in self._by_address.get(address, ())}
            return self._by_id[owners.pop()] if len(owners) == 1 else None
        same = [each for each in named if own & {address for _, address in each.addresses}]
        return next(iter(named if len(named) == 1 else same if len(same) == 1 else ()), None)


def is_believable(machines: Machines, nodes: Iterable[Object], provider: str) -> bool:
    """Whether a list of machines may cost Nodes: one of the wrong region, or without permission, is as good as empty."""
    ready = [node for node in nodes if is_of(node, provider) and is_ready(node)]
    return bool(machines) and (not ready or any(machines.of(node) is not None for node in ready))


def is_uninitialized(node: Object) -> bool:
    """Whether a node waits for its cloud, or has not been told its machine."""
    return has_taint(node, UNINITIALIZED) or not node["spec"].get("providerID")


def has_taint(node: Object, key: str) -> bool:
    """Whether a node has a taint."""
    return any(taint["key"] == key for taint in node["spec"].get("taints") or ())


def address_patch(node: Object, instance: Instance) -> Object | None:
    """Return the patch of a node's status that gives it its machine's addresses, None where it has them. Raises WrongAddress."""
    known = status_of(node).get("addresses") or []
    wanted = [{"type": kind, "address": address} for kind, address in _preferred(node, instance)]
    if not any(each["type"] == "Hostname" for each in wanted):
        wanted += [each for each in known if each["type"] == "Hostname"]
    if not instance.addresses or _by_type(wanted) == _by_type(known):
        return None
    return {"status": {"addresses": wanted}}


def node_patch(node: Object, instance: Instance) -> Object | None:
    """Return the patch that gives a node its providerID and labels, and lets pods onto it; None where nothing is missing."""
    labels, spec = _missing_labels(node, instance), dict[str, object]()
    if not node["spec"].get("providerID"):
        spec["providerID"] = instance.provider_id
    if has_taint(node, UNINITIALIZED):
        spec["taints"] = [taint for taint in node["spec"]["taints"] if taint["key"] != UNINITIALIZED] or None
    if not labels and not spec:
        return None
    # With the version that was seen: a list of taints is replaced as a whole, and others change it, too.
    return {"metadata": {"resourceVersion": resource_version_of(node), "labels": labels}, "spec": spec}


def fate(node: Object, instance: Instance | None, provider: str) -> Fate:
    """Return what has become of a node's machine, "" for nothing new. Only machines of this provider are judged.

    A node that is Ready is there, whatever a list says.
    """
    shut_down = has_taint(node, SHUTDOWN)
    if is_ready(node):
        return "started" if shut_down else ""
    if instance is None:
        return "delete" if is_of(node, provider) else ""
    is_released = instance.suspended or has_taint(node, OUT_OF_SERVICE["key"])
    return "shut down" if instance.state == "stopped" and not (shut_down and is_released) else ""


def is_spot(node: Object) -> bool:
    """Whether a node is of a pool of spot machines."""
    return labels_of(node).get(SPOT_LABEL) == "true"


def is_to_be_started(node: Object) -> bool:
    """Whether a node's machine is started when it has stopped: after its pods were released, and unless it is cordoned."""
    is_released = has_taint(node, SHUTDOWN) and has_taint(node, OUT_OF_SERVICE["key"])
    return is_spot(node) and is_released and not (is_ready(node) or node["spec"].get("unschedulable"))


def shutdown_patch(node: Object, *, shut_down: bool, is_off: bool = False) -> Object:
    """Return the patch that adds or removes the taints of machines that have stopped. is_off: nothing of its pods can run again."""
    present = node["spec"].get("taints") or ()
    taints = [taint for taint in present if taint["key"] != SHUTDOWN and not OUT_OF_SERVICE.items() <= taint.items()]
    if is_off and all(taint["key"] != OUT_OF_SERVICE["key"] for taint in taints):
        taints.append(OUT_OF_SERVICE | {"timeAdded": timestamps.now()})
    taints += [{"key": SHUTDOWN, "effect": "NoSchedule"}] if shut_down else []
    return {"metadata": {"resourceVersion": resource_version_of(node)}, "spec": {"taints": taints or None}}


def _missing_labels(node: Object, instance: Instance) -> dict[str, str]:
    """Return the labels to set. Those that a user has changed later stay, apart from the type: a stopped machine may get another one."""
    known, found = labels_of(node), dict[str, str]()
    new = has_taint(node, UNINITIALIZED)
    for names, value in ((TYPE, instance.type), (ZONE, instance.zone), (REGION, instance.region)):
        for name in names if value else ():
            if name not in known or (known[name] != value and (new or names is TYPE)):
                found[name] = value
    extra = {name: value for name, value in instance.labels.items() if name not in known and not RESERVED.search(name)}
    return found | extra


def _preferred(node: Object, instance: Instance) -> list[tuple[str, str]]:
    """Return a machine's addresses. Of a type of which the agent was given some, only these. Source: GetNodeAddressesFromNodeIP."""
    annotation = annotations_of(node).get(PROVIDED_IP)
    if not annotation:
        return list(instance.addresses)
    chosen: list[tuple[str, str]] = []
    for given in annotation.split(","):
        same = [(kind, address) for kind, address in instance.addresses if _is_same(address, given)]
        if not same and instance.partial:
            same = [("InternalIP", given.strip())]
        if not same:
            raise WrongAddress(f"the node's address {given} is not one of its machine {instance.provider_id}")
        chosen += same
    types = {kind for kind, _ in chosen}
    return chosen + [each for each in instance.addresses if each[0] not in types]


def _is_same(address: str, other: str) -> bool:
    try:
        return ip_address(address) == ip_address(other.strip())
    except ValueError:
        return False


def _by_type(addresses: Iterable[Object]) -> dict[str, list[str]]:
    found: defaultdict[str, list[str]] = defaultdict(list)
    for each in addresses:
        found[each["type"]].append(each["address"])
    return dict(found)
