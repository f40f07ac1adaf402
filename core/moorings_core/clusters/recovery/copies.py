"""Edits a backup so that its restored copy shares nothing with the original, and does none of its work. Pure."""

import re
from collections.abc import Iterator
from ipaddress import ip_network
from pathlib import PurePosixPath

from moorings_core.base.component_helpers.node_removal import pinned_values
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.client import resources
from moorings_core.client.resources import CONFIG_MAPS, NAMESPACES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, SERVICES
from moorings_core.config.cidr_checks import announced_ranges
from moorings_core.config.parameters import is_routed_outside
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.losses import enumeration
from moorings_core.ports.network import EGRESS_ADDRESSES
from moorings_core.ports.objects import (
    Key,
    Object,
    Resource,
    annotations_of,
    key_of,
    labels_of,
    name_of,
    owner_references_of,
    status_of,
    uid_of,
)
from moorings_core.volumes import cluster_backups

from .archive import Archive, remove_annotations
from .classes import SNAPSHOT_KINDS
from .original import COPY_MARK, Identity

SUSPENDED = "moorings.dev/suspended-in-copy"
"""The label of what a restore has suspended"""
WORK = (resources.JOBS, resources.CRON_JOBS, resources.BACKUP_SCHEDULES)
ADDRESS_REQUESTS = re.compile(r"/.*(IPs|ip-addresses|ipv[46]-addresses|eip-allocations)$")
"""The names of the annotations by which a Service asks for certain addresses"""
METALLB_POOLS = Resource("metallb.io", "v1beta1", "ipaddresspools", "IPAddressPool", True)


def make_copy(archive: Archive, before: ClusterConfig, identity: Identity) -> PlanStep:
    """Edit a backup that `rewrite` has fitted to the file, and return the step that describes the copy. before: the original's file."""
    _replace_uid(archive, identity.uid)
    archive.remove(CONFIG_MAPS, lambda config_map: key_of(config_map) in (COPY_MARK, Key(cluster_backups.NAMESPACE, cluster_backups.NAME)))
    suspended = [f"{resource.kind} {key_of(obj)}" for resource in WORK for obj in archive.all(resource) if suspend(obj)]
    archive.remove(PODS, lambda pod: any(owner["kind"] == resources.JOBS.kind for owner in owner_references_of(pod)) and _is_pending(pod))
    archive.remove(METALLB_POOLS)
    for service in archive.all(SERVICES):
        forget_requested_addresses(service)
    for namespace in archive.all(NAMESPACES):
        remove_annotations(namespace, [EGRESS_ADDRESSES])
    _remove_unused_storage(archive)
    refusals = [f"both clusters would use {item}" for item in _shared(archive, before)]
    notes = ["it has its own UID, kubeconfig and volumes, its load balancers get other addresses, and it has no egress or external IPs"]
    if suspended:
        notes.append(f"suspended, with the label {SUSPENDED}: {enumeration(suspended)}")
    change = f"beside the original at {identity.original_url}" if identity.original_url else f"of {before.name}"
    return PlanStep("copy", change, Method.CREATE, refusals=refusals, notes=notes)


def suspend(obj: Object) -> bool:
    """Suspend and label a Job, CronJob or BackupSchedule that could still start something; return whether it is one."""
    if obj["spec"].get("suspend") or has_ended(obj):
        return False
    obj["spec"]["suspend"] = True
    obj["metadata"]["labels"] = {**labels_of(obj), SUSPENDED: "true"}
    return True


def has_ended(job: Object) -> bool:
    """Whether a Job has completed or failed."""
    conditions = status_of(job).get("conditions") or ()
    return any(condition["type"] in ("Complete", "Failed") and condition["status"] == "True" for condition in conditions)


def forget_requested_addresses(service: Object) -> None:
    """Let a load balancer have any address, and remove a Service's external IPs."""
    spec = service["spec"]
    spec.pop("loadBalancerIP", None)
    if spec.pop("externalIPs", None) and spec.get("type", "ClusterIP") == "ClusterIP":
        spec.pop("externalTrafficPolicy", None)
    remove_annotations(service, list(filter(ADDRESS_REQUESTS.search, annotations_of(service))))


def _is_pending(pod: Object) -> bool:
    return status_of(pod).get("phase") in (None, "Pending")


def _replace_uid(archive: Archive, uid: str) -> None:
    namespace = archive.by_key(NAMESPACES)[Key("", "kube-system")]
    former = uid_of(namespace)
    namespace["metadata"]["uid"] = uid
    for _, obj in archive.everything():
        for owner in owner_references_of(obj):
            if owner["uid"] == former:
                owner["uid"] = uid


def _remove_unused_storage(archive: Archive) -> None:
    """Their deletion in the copy would delete the original's data."""
    bound = {claim["spec"].get("volumeName") for claim in archive.all(PERSISTENT_VOLUME_CLAIMS)}
    archive.remove(PERSISTENT_VOLUMES, lambda volume: name_of(volume) not in bound)
    for snapshots, contents, _ in SNAPSHOT_KINDS:
        archive.remove(snapshots)
        archive.remove(contents)


def _is_same_place(first: str, second: str) -> bool:
    """Cloud Storage also answers as S3."""
    return PurePosixPath(first.rpartition("://")[2]) == PurePosixPath(second.rpartition("://")[2])


def _shared(archive: Archive, before: ClusterConfig) -> Iterator[str]:
    config = archive.config
    remote = [volume for volume in archive.all(PERSISTENT_VOLUMES) if "hostPath" not in volume["spec"] and not pinned_values(volume)]
    if remote:
        yield f"the volumes {enumeration(list(map(name_of, remote)))}, which moorings did not create and can't replace"
    if config.server.backups.scheme and _is_same_place(config.server.backups.to, before.server.backups.to):
        yield "server.backups.to: give the copy its own place"
    if config.server.cluster_backups.to and _is_same_place(config.server.cluster_backups.to, before.server.cluster_backups.to):
        yield "server.clusterBackups.to: give the copy its own place, or no schedule"
    if config.server.address and config.server.address == before.server.address:
        yield "server.address: give the copy its own, or none"
    taken = announced_ranges(before)
    shared = [str(part) for part in announced_ranges(config) if any(part.version == each.version and part.overlaps(each) for each in taken)]
    if shared:
        yield f"the addresses {enumeration(shared)}: give the copy its own in cloud.parameters"
    pod_ranges = [(ip_network(own), ip_network(other)) for own in config.network.pod_cidrs for other in before.network.pod_cidrs]
    have_same_routers = config.network.parameters.get("bgp") and config.network.parameters["bgp"] == before.network.parameters.get("bgp")
    have_same_routes = is_routed_outside(config.network) and is_routed_outside(before.network) and config.cloud == before.cloud
    if (have_same_routers or have_same_routes) and any(own.version == other.version and own.overlaps(other) for own, other in pod_ranges):
        yield "the same routes to pods: give the copy other network.podCIDRs"
