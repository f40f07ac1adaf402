"""What has become of a backup's nodes, and the removal of all that was bound to the lost ones. Pure."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field

from moorings_core.base.component_helpers.pod_references import claims
from moorings_core.base.component_helpers.workload_health import owner_of
from moorings_core.client import resources
from moorings_core.client.resources import CONFIG_MAPS, NODES, PODS
from moorings_core.clusters.lifecycle import inventory
from moorings_core.clusters.lifecycle.hosts import Target
from moorings_core.kubernetes.controllers.pods import is_active, node_of
from moorings_core.ports.network import CLAIMS
from moorings_core.ports.objects import Object, condition_of, key_of, name_of, status_of, uid_of

from .archive import Archive
from .surviving import Mount

UNREACHABLE = {"key": "node.kubernetes.io/unreachable", "effect": "NoSchedule"}


@dataclass(frozen=True, slots=True)
class Fates:
    """The names of a backup's nodes. unmanaged: joined by hand, so that the file says nothing about them."""

    surviving: frozenset[str] = frozenset()
    off: frozenset[str] = frozenset()
    unmanaged: frozenset[str] = frozenset()
    lost: frozenset[str] = frozenset()
    mounts: Mapping[str, Collection[Mount]] = field(default_factory=dict)
    """Of the surviving nodes"""

    @classmethod
    def of(cls, archive: Archive, installed: Mapping[str, Collection[Mount]], unreachable: Sequence[Target]) -> Fates:
        """installed: the hosts that have an agent of this cluster, with their mounts. Raises MooringsError."""
        names = frozenset(map(name_of, archive.all(NODES)))
        entries = inventory.entries_of(archive.get(CONFIG_MAPS, inventory.NAME, inventory.NAMESPACE) or {})
        silent = {word for target in unreachable for word in (target.name, target.address)}
        surviving = names.intersection(installed)
        off = names.intersection(name for name, entry in entries.items() if name in silent or entry.address in silent) - surviving
        machines = archive.config.machines
        has_only_servers = not entries and bool(machines.hosts or machines.pools)
        unmanaged = names.difference(entries, surviving) if surviving or off or has_only_servers else frozenset()
        return cls(surviving, off, unmanaged, names - surviving - off - unmanaged, {name: installed[name] for name in surviving})

    @property
    def kept(self) -> frozenset[str]:
        """Those that stay in the cluster."""
        return self.surviving | self.off | self.unmanaged


def remove_lost_nodes(archive: Archive, lost: Collection[str]) -> None:
    """Remove nodes with their pods."""
    for resource in (NODES, resources.CSI_NODES):
        archive.remove(resource, lambda obj: name_of(obj) in lost)
    for resource in (resources.VOLUME_ATTACHMENTS, resources.RESOURCE_SLICES):
        archive.remove(resource, lambda obj: obj["spec"].get("nodeName") in lost)
    archive.remove(resources.LEASES, lambda lease: key_of(lease).namespace == "kube-node-lease" and name_of(lease) in lost)
    archive.remove(resources.CSI_STORAGE_CAPACITIES, lambda capacity: any(value in lost for value in _topology_values(capacity)))
    for name in (inventory.NAME, CLAIMS):
        if config_map := archive.get(CONFIG_MAPS, name, "kube-system"):
            config_map["data"] = {node: text for node, text in (config_map.get("data") or {}).items() if node not in lost}
    remove_pods(archive, lambda pod: node_of(pod) in lost)


def remove_pods(archive: Archive, is_gone: Callable[[Object], bool]) -> None:
    """Remove pods with the claims that they own. A pod without a controller is scheduled again."""
    pods = archive.remove(PODS, is_gone)
    uids = set(map(uid_of, pods))
    for resource in (resources.PERSISTENT_VOLUME_CLAIMS, resources.RESOURCE_CLAIMS):
        archive.remove(resource, lambda claim: owner_of(claim).get("uid") in uids)
    for claim in archive.all(resources.RESOURCE_CLAIMS):
        users = {user["uid"] for user in status_of(claim).get("reservedFor") or ()}
        if users and users <= uids:
            claim["status"] = {}
    for pod in pods:
        if is_active(pod) and not owner_of(pod):
            archive.by_key(PODS)[key_of(pod)] = _unscheduled(pod)


def mark_off(archive: Archive, off: Collection[str]) -> None:
    """Do at once what the controllers would do for silent nodes within minutes: close them, and replace their stateless replicas."""
    for node in archive.all(NODES):
        if name_of(node) in off and (ready := condition_of(node, "Ready")) and ready["status"] == "True":
            ready |= {"status": "Unknown", "reason": "NodeStatusUnknown", "message": "It was off when the cluster was restored."}
            node["spec"]["taints"] = [*(node["spec"].get("taints") or ()), UNREACHABLE]
    archive.remove(PODS, lambda pod: node_of(pod) in off and owner_of(pod).get("kind") == "ReplicaSet" and not claims(pod))
    for pod in archive.all(PODS):
        if node_of(pod) in off and (ready := condition_of(pod, "Ready")):
            ready["status"] = "False"


def _unscheduled(pod: Object) -> Object:
    """It keeps its UID, by which the baseline of health knows it."""
    spec = {name: value for name, value in pod["spec"].items() if name not in ("nodeName", "ephemeralContainers")}
    status = {name: value for name, value in pod["status"].items() if name == "qosClass"}
    return pod | {"spec": spec, "status": status | {"phase": "Pending"}}


def _topology_values(capacity: Object) -> list[str]:
    selector = capacity.get("nodeTopology") or {}
    return list((selector.get("matchLabels") or {}).values())
