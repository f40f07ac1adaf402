"""What is lost by a change of the fields that no swap covers. Only reads."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from moorings_core.base.component_helpers.workload_health import is_expected_to_run
from moorings_core.client.drain import read_placement
from moorings_core.client.paging import all_of
from moorings_core.client.resources import NAMESPACES, PODS
from moorings_core.config.diff import Change
from moorings_core.config.parameters import capabilities
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig, PodSecurityConfig
from moorings_core.ports.losses import Loss, LossKind, ObjectName, Waiver
from moorings_core.ports.objects import key_of, labels_of, name_of
from moorings_core.ports.parameters import Capability

from . import change_plan

LISTS = (
    (r"server\.encryption\.resources", LossKind.ENCRYPTION, "the encryption at rest of", "Resource"),
    (r"server\.certificateNames", LossKind.ADDRESS, "the API's certificate for", "DNSName"),
    (r"server\.run", LossKind.FUNCTION, "the servers'", "Component"),
    (r"lab\.nodes\[[^]]+\]\.ports", LossKind.ADDRESS, "the published ports", "Port"),
    (r"lab\.hostPorts", LossKind.ROUTE, "the way to this machine's ports", "Port"),
)
"""Fields whose entries each give something: the pattern of the path, the loss, and the kind of an entry"""
SWITCHES = {
    "server.backups.to": Loss(LossKind.PROTECTION, "scheduled backups of the store"),
    "server.audit.enabled": Loss(LossKind.PROTECTION, "the audit log"),
}
"""Fields that give something while they are set"""


async def setting_losses(client: Client, change: Change, stored: ClusterConfig, wanted: ClusterConfig) -> Sequence[Loss]:
    """Return the losses of one changed field. Raises ApiError."""
    path = change.path
    for pattern, kind, subject, entry_kind in LISTS:
        if re.fullmatch(pattern, path):
            return _dropped(kind, subject, entry_kind, change.old or (), change.new or ())
    if path in SWITCHES and not change.new:
        return [SWITCHES[path]]
    if path in ("server.backups.keep", "server.backups.maxAge") and wanted.server.backups.to and change.new < change.old:
        return [Loss(LossKind.PROTECTION, "the backups beyond the new limit")]
    if path == "server.oidc":
        issuers = [[entry.issuer for entry in config.server.oidc] for config in (stored, wanted)]
        return _dropped(LossKind.FUNCTION, "logins through", "Issuer", *issuers)
    if (addon := re.fullmatch(r"addons\[([^]]+)\]", path)) and change.new is None:
        return [Loss(LossKind.FUNCTION, "the addon", [ObjectName("Addon", "", addon[1])])]
    if path == "lab.egress" and change.new == "closed" and change.old == "open":
        return [Loss(LossKind.ROUTE, "the pods' way out of the lab")]
    if path in ("server.podSecurity.enforce", "server.podSecurity.exemptNamespaces"):
        return await _of_pod_security(client, stored.server.pod_security, wanted.server.pod_security)
    if re.fullmatch(r"lab\.nodes\[[^]]+\]\.labels(\..+)?", path) and change.old:
        return (await read_placement(client)).relabelling_losses(*change_plan.labels(change))
    return []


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
    refused = []
    for pod in filter(is_expected_to_run, await all_of(client, PODS)):
        level = stricter.get(key_of(pod).namespace)
        if level and checks.evaluate(level, pod["metadata"], pod["spec"]):
            refused.append(ObjectName.of("Pod", pod))
    losses = [
        Loss(LossKind.PROTECTION, f"the Pod Security level {old.enforce} in the namespaces", looser),
        Loss(LossKind.POD, "the replacements of", refused, "they keep running, but Pod Security would refuse new pods like them"),
    ]
    return [loss for loss in losses if loss.objects]
