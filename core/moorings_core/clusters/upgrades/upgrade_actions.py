"""The required actions of docs/reference/releases.md that concern a cluster. Pure.

None blocks an upgrade, since the cluster does not show whether it has been taken.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field

from moorings_core.base import release
from moorings_core.health.cluster_findings import some
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.findings import Finding

from .upgrade_policies import PolicyUsage
from .version_order import is_earlier

CLOUDS = ("gce", "aws")


@dataclass(frozen=True, slots=True)
class Usage:
    """What a cluster uses. store: the backend in use. The sequences hold names of objects."""

    config: ClusterConfig
    store: str
    is_lab: bool = False
    moved_volumes: Sequence[str] = ()
    cluster_policies: Sequence[str] = ()
    ingresses: Sequence[str] = ()
    restricted_services: Sequence[str] = ()
    """with source ranges or external IPs"""
    egress_namespaces: Sequence[str] = ()
    backup_repositories: Sequence[str] = ()
    backup_schedules: Sequence[str] = ()
    """those that do not ask for live backups"""
    policies: PolicyUsage = field(default_factory=PolicyUsage)
    idle_autoscalers: Sequence[str] = ()


def required_actions(running: Collection[str], usage: Usage) -> Iterator[Finding]:
    """Yield the actions for each release that is later than one of the running ones."""
    by_version = {
        release.SECOND_VERSION: _for_second_release,
        release.THIRD_VERSION: _for_third_release,
        release.FOURTH_VERSION: _for_fourth_release,
    }
    for version, actions in by_version.items():
        if any(is_earlier(each, version) for each in running):
            yield from (Finding("actions", text) for text in actions(usage))


def _for_second_release(usage: Usage) -> Iterator[str]:
    if usage.store == "etcd":
        yield "upgrade etcd if it is older than 3.4.22, or between 3.5.0 and 3.5.5"
    if usage.config.cloud.backend == "metal":
        yield "open UDP 7948 between nodes, for the cloud metal"
    if usage.config.storage:
        yield "open TCP 10270 to 10279 between nodes, for volume moves"
    yield "give outside clients of the nodes' DNS, its metrics or /healthz permission: see services.dns.allowQueriesFrom"
    yield "upgrade all nodes before you add new fields to the cluster file"


def _for_third_release(usage: Usage) -> Iterator[str]:
    config = usage.config
    if usage.store == "etcd":
        yield "check your manual backups, which were empty without --config: moorings restore FILE --data NEW --dry-run"
    if usage.moved_volumes:
        yield f"check moved volumes before you forget the old ones, since moves could lose O_DIRECT writes: {some(usage.moved_volumes)}"
    yield "update the cluster file after every swap: `moorings apply` swaps back any backend that the file does not name"
    if config.network.backend == "vxlan" and not usage.is_lab:
        yield f"allow UDP {config.network.tunnel_port} without `ct state new` in host firewalls, or the pod network stops working"
    backends = {config.cloud.backend, *(storage.backend for storage in config.storage)}
    for cloud in sorted(backends.intersection(CLOUDS)):
        yield f"update the servers' permissions before you upgrade them: moorings cloud permissions {cloud}"
    yield from _access_rules(usage)
    if usage.egress_namespaces:
        yield f"allow UDP 7949 from the pod CIDRs in host firewalls, for the egress addresses of {some(usage.egress_namespaces)}"
    if config.services.backend == "ipvs":
        yield "swap the proxy to nftables first, or open connections to load balancer addresses and external IPs break once"
    if usage.is_lab:
        yield "set lab.egress: closed for new labs that must not reach the machine's network"


def _for_fourth_release(usage: Usage) -> Iterator[str]:
    if usage.backup_repositories:
        yield f"back up volumes again after the upgrade, since those read while in use may be corrupt: {some(usage.backup_repositories)}"
    if usage.backup_schedules:
        yield f"review the BackupSchedules, which pause pods without a snapshot unless they set `live`: {some(usage.backup_schedules)}"
    if usage.config.gateway.backend != "none":
        yield "add the pod CIDRs in backends that trust X-Forwarded-For only from the nodes: the gateway will connect from a pod address"
    if usage.idle_autoscalers:
        yield f"review the autoscalers that lack metrics, because they may begin to scale: {some(usage.idle_autoscalers)}"
    yield from usage.policies.actions()


def _access_rules(usage: Usage) -> Iterator[str]:
    if usage.cluster_policies:
        yield f"review the ClusterNetworkPolicies, which begin to be enforced, and upgrade servers first: {some(usage.cluster_policies)}"
    if usage.ingresses:
        yield f"review the Ingresses: a rule that can't be enforced blocks traffic, and shared hosts need consent: {some(usage.ingresses)}"
    if usage.restricted_services:
        yield f"review source ranges and external IPs: invalid or colliding ones are not served: {some(usage.restricted_services)}"
