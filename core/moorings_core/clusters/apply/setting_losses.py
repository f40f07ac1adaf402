"""What is lost by a change of the fields that no swap covers, and which values the nodes can't work with. Only reads."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from moorings_core.base.component_helpers.idle_workloads import idle_pods
from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.base.component_helpers.workload_health import is_expected_to_run
from moorings_core.base.values.quantity import to_int
from moorings_core.client.paging import all_of
from moorings_core.client.resources import NAMESPACES, NODES, PODS
from moorings_core.client.workloads import read_workloads
from moorings_core.config.diff import Change
from moorings_core.config.parameters import capabilities
from moorings_core.kubernetes.kubelet.eviction import thresholds
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig, PodSecurityConfig
from moorings_core.ports.losses import Loss, LossKind, ObjectName, Waiver, enumeration
from moorings_core.ports.objects import Object, key_of, labels_of, name_of, status_of
from moorings_core.ports.parameters import Capability
from moorings_core.ports.simulation import REAL_NODES
from moorings_core.swaps.node_needs import placement_with_needs

from . import change_plan
from .differences import Differences
from .processes import Process

LISTS = (
    (r"server\.encryption\.resources", LossKind.ENCRYPTION, "the encryption at rest of", "Resource"),
    (r"server\.certificateNames", LossKind.ADDRESS, "the API's certificate for", "DNSName"),
    (r"lab\.nodes\[[^]]+\]\.ports", LossKind.ADDRESS, "the published ports", "Port"),
    (r"lab\.hostPorts", LossKind.ROUTE, "the way to this machine's ports", "Port"),
)
"""Fields whose entries each give something: the pattern of the path, the loss, and the kind of an entry"""
SWITCHES = {
    "server.backups.to": Loss(LossKind.PROTECTION, "scheduled backups of the store"),
    "server.clusterBackups.to": Loss(LossKind.PROTECTION, "scheduled backups of the cluster"),
    "server.audit.enabled": Loss(LossKind.PROTECTION, "the audit log"),
}
"""Fields that give something while they are set"""


async def setting_losses(
    client: Client, change: Change, stored: ClusterConfig, wanted: ClusterConfig, placement: Placement | None = None
) -> Sequence[Loss]:
    """Return the losses of one changed field. placement: that of `relabelling_placement`. Raises ApiError."""
    path = change.path
    for pattern, kind, subject, entry_kind in LISTS:
        if re.fullmatch(pattern, path):
            return _dropped(kind, subject, entry_kind, change.old or (), change.new or ())
    if path == "server.run":  # every server serves the API, whatever its list says
        return _dropped(LossKind.FUNCTION, "the servers'", "Component", change.old or (), ("api", *(change.new or ())))
    if path == "server.address" and change.old:
        return [Loss(LossKind.ADDRESS, "the API at", [ObjectName("Address", "", change.old)], "copies of the kubeconfig may name it")]
    if path in SWITCHES and not change.new:
        return [SWITCHES[path]]
    if path in ("server.backups.keep", "server.backups.maxAge") and wanted.server.backups.to and change.new < change.old:
        return [Loss(LossKind.PROTECTION, "the backups beyond the new limit")]
    if path == "server.clusterBackups.keep" and wanted.server.cluster_backups.to and change.new < change.old:
        return [Loss(LossKind.PROTECTION, "the backups of the cluster beyond the new limit")]
    if path == "server.oidc":
        issuers = [[entry.issuer for entry in config.server.oidc] for config in (stored, wanted)]
        return _dropped(LossKind.FUNCTION, "logins through", "Issuer", *issuers)
    if (addon := re.fullmatch(r"addons\[([^]]+)\]", path)) and change.new is None:
        return [Loss(LossKind.FUNCTION, "the addon", [ObjectName("Addon", "", addon[1])])]
    if path == "lab.egress" and change.new == "closed" and change.old == "open":
        return [Loss(LossKind.ROUTE, "the pods' way out of the lab")]
    if path in ("server.podSecurity.enforce", "server.podSecurity.exemptNamespaces"):
        return await _of_pod_security(client, stored.server.pod_security, wanted.server.pod_security)
    if placement and _takes_labels(change):
        return placement.relabelling_losses(*change_plan.labels(change))
    return []


async def relabelling_placement(client: Client, differences: Differences) -> Placement | None:
    """Return where a lab's pods are, if one of its nodes loses a label. Raises ApiError."""
    if not any(_takes_labels(planned.change) for planned in differences.changes):
        return None
    placement = await placement_with_needs(client, wanted=differences.wanted)
    _expect_lab_nodes(placement, differences.stored, differences.wanted)
    return placement


def _takes_labels(change: Change) -> bool:
    return bool(re.fullmatch(r"lab\.nodes\[[^]]+\]\.labels(\..+)?", change.path) and change.old)


def eviction_losses(processes: Iterable[Process]) -> list[Loss]:
    """Return the nodes that have found a new eviction threshold to be met already."""
    reports = {process.title: process.report for process in processes if process.report and process.is_running}
    nodes = [ObjectName("Node", "", name, ", ".join(report.evictions)) for name, report in reports.items() if report.evictions]
    advice = "they are below a new eviction threshold already, so they would evict pods and admit none"
    return [Loss(LossKind.POD, "pods on the nodes", nodes, advice, Waiver.SKIP_HEALTH_CHECK)] if nodes else []


async def setting_refusals(client: Client, change: Change, wanted: ClusterConfig) -> list[str]:
    """Refuse an eviction threshold that a node can never meet, since its agent would evict every pod. Raises ApiError."""
    if not change.path.startswith(("kubelet.evictionHard", "kubelet.evictionSoft")):
        return []
    nodes = await all_of(client, NODES, labels=REAL_NODES)
    refusals = []
    for threshold in thresholds.configured(wanted.kubelet):
        if threshold.signal not in ("memory.available", "nodefs.available"):  # a Node has no capacity for the others
            continue
        capacities = {name_of(node): status_of(node).get("capacity", {}).get(threshold.resource) for node in nodes}
        sizes = {name: to_int(capacity) for name, capacity in capacities.items() if capacity}
        if small := [name for name, size in sizes.items() if 0 < size <= thresholds.amount(threshold.value, size)]:
            problem = f"{threshold.signal} can never be {threshold.value} on {enumeration(small)}, so all pods there would be evicted"
            refusals.append(f"{problem}: check the threshold's unit")
    return refusals


def _expect_lab_nodes(placement: Placement, stored: ClusterConfig, wanted: ClusterConfig) -> None:
    """Count on the nodes that a lab's file adds, and on the labels that it changes."""
    present = {node.name: node for node in stored.lab.nodes}
    for node in wanted.lab.nodes:
        if node.name in present:
            placement.expect_labels(node.name, {**dict.fromkeys(present[node.name].labels), **node.labels})
        elif node.roles:
            placement.expect(node.name, node.labels)


def restart_losses(config: ClusterConfig) -> list[Loss]:
    """Return what a restart of the servers destroys."""
    store = config.server.store
    offered = capabilities("store", store.backend, store.parameters)
    if offered is None or Capability.DURABILITY in offered:
        return []
    return [Loss(LossKind.DATA, f"all objects, because the store is {store.backend}", (), "swap the store first", Waiver.ALLOW_DATA_LOSS)]


def _dropped(kind: LossKind, subject: str, entry_kind: str, old: Iterable[object], new: Iterable[object]) -> list[Loss]:
    names = [ObjectName(entry_kind, "", name) for name in sorted(set(map(str, old)) - set(map(str, new)))]
    return [Loss(kind, subject, names)] if names else []


async def _of_pod_security(client: Client, old: PodSecurityConfig, new: PodSecurityConfig) -> list[Loss]:
    from moorings_core.kubernetes.api.admission.pod_security import checks, levels  # the API server's modules are slow to import

    def enforced(config: PodSecurityConfig, name: str) -> levels.Level:
        if name in config.exempt_namespaces:
            return levels.Level("privileged")
        return levels.policy_of(namespaces[name], levels.defaults(config))[0].enforce

    namespaces = {name_of(namespace): labels_of(namespace) for namespace in await all_of(client, NAMESPACES)}
    looser = [ObjectName("Namespace", "", name) for name in namespaces if enforced(new, name).rank < enforced(old, name).rank]
    stricter = {name: enforced(new, name) for name in namespaces if enforced(new, name).rank > enforced(old, name).rank}

    def is_refused(pod: Object) -> bool:
        level = stricter.get(key_of(pod).namespace)
        return bool(level and checks.evaluate(level, pod["metadata"], pod["spec"]))

    refused = [ObjectName.of("Pod", pod) for pod in await all_of(client, PODS) if is_expected_to_run(pod) and is_refused(pod)]
    idle = [name for name, pod in idle_pods(await read_workloads(client)) if is_refused(pod)]
    losses = [
        Loss(LossKind.PROTECTION, f"the Pod Security level {old.enforce} in the namespaces", looser),
        Loss(LossKind.POD, "the replacements of", refused, "they keep running, but Pod Security would refuse new pods like them"),
        Loss(LossKind.POD, "the future pods of", idle, "Pod Security would refuse them"),
    ]
    return [loss for loss in losses if loss.objects]
