"""Turns a backup's objects into those that the restored cluster starts with, and describes that as a plan."""

import json
from collections.abc import Collection, Sequence
from dataclasses import dataclass

from moorings_core.base.component_helpers.workload_health import Baseline
from moorings_core.base.terminal.plans import Method, PlanStep, counted
from moorings_core.client import cloud_view, health, resources
from moorings_core.client.resources import CONFIG_MAPS, SECRETS, SERVICES
from moorings_core.clusters.access.revocations import REVOKED
from moorings_core.clusters.keys import certificates
from moorings_core.config import cluster_map, storage_choice
from moorings_core.config.passwords import extract_passwords
from moorings_core.config.range_record import RECORD, RETIRED, encode, recorded_ranges
from moorings_core.config.storage_choice import KEPT
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.losses import Loss, LossKind, ObjectName, Waiver, enumeration
from moorings_core.ports.objects import Key, annotations_of, finalizers_of, key_of
from moorings_core.ports.ranges import ClusterRanges
from moorings_core.swaps.choice import config_of
from moorings_core.volumes.volume_backups import RELAY_SECRET, is_relayed

from . import journal
from .archive import CLUSTER_FILE, Archive, remove_annotations
from .claims import companions_of, hold_claims, stranded_claims
from .classes import Drivers, fit_classes, own_drivers, remove_snapshots
from .copies import make_copy
from .file_changes import drivers_to_keep, file_steps
from .history import History
from .journal import Journal, WaitingClaim
from .nodes import Fates, mark_off, remove_lost_nodes
from .original import Identity
from .returning_access import end_revoked_grants
from .unfinished_work import remove_unfinished_work

BALANCER_FINALIZER = "service.kubernetes.io/load-balancer-cleanup"


@dataclass(frozen=True, slots=True)
class Rewrite:
    """What `rewrite` has done."""

    steps: Sequence[PlanStep]
    waiting: Sequence[WaitingClaim]


async def rewrite(
    archive: Archive,
    text: str,
    fates: Fates,
    waivers: Collection[Waiver] = (),
    history: History | None = None,
    copy: Identity | None = None,
) -> Rewrite:
    """Edit a backup for the cluster file `text`. copy: the identity of a copy, all of whose nodes are lost. Raises MooringsError."""
    before = archive.config
    history = history or History()
    wanted = config_of(extract_passwords(text)[0])
    file_changes = file_steps(archive, wanted, fates, history, waivers)
    kept = drivers_to_keep(archive, wanted, fates, history)
    remove_unfinished_work(archive)
    archive.add(CONFIG_MAPS, Journal(archive.checksum, archive.time, (await _baseline(archive)).to_text()).config_map())
    companions = companions_of(archive)
    drivers = _replace_cluster_file(archive, text, kept)
    config = archive.config
    _forget_relay(archive, config)
    remove_lost_nodes(archive, fates.lost)
    mark_off(archive, fates.off)
    class_steps = fit_classes(archive, config, drivers)
    waiting = hold_claims(archive, fates, drivers, companions)
    losses = remove_snapshots(archive, drivers)
    if stranded := stranded_claims(archive, fates, drivers):
        advice = "moorings can't replace their volumes, but `moorings volume restore --as` restores a backup into a new claim"
        losses.append(Loss(LossKind.DATA, "the data of", stranded, advice, Waiver.ALLOW_DATA_LOSS))
    if not fates.kept:
        archive.remove(resources.LEASES)
    if copy:
        _forget_load_balancers(archive, keeps_cloud=False)
    elif before.cloud.backend != config.cloud.backend or (not fates.kept and (before.cloud != config.cloud or config.machines.pools)):
        losses += _forget_load_balancers(archive, keeps_cloud=before.cloud.backend == config.cloud.backend)
    for name in (
        certificates.SERVING,
        certificates.key_of(certificates.SERVING),
        certificates.ADMIN,
    ):  # they name the former server's address
        archive.keys.pop(name, None)
    refusals = _refusals(before, config, fates)
    store = PlanStep("objects and keys", f"as of {archive.time}", Method.CREATE, losses=losses, refusals=refusals, waivers=waivers)
    access_steps = end_revoked_grants(archive, history)
    own_steps = [make_copy(archive, before, copy)] if copy else _node_steps(fates)
    return Rewrite([store, *file_changes, *own_steps, *access_steps, *class_steps], waiting)


def _forget_relay(archive: Archive, config: ClusterConfig) -> None:
    """The relay in the backup is that of a lost server, or of the original."""
    schedule = config.server.cluster_backups
    served = schedule.to.rstrip("/") if schedule.server_identity else ""
    archive.by_key(SECRETS).pop(RELAY_SECRET, None)
    archive.remove(resources.BACKUP_REPOSITORIES, lambda repository: is_relayed(repository) and repository["spec"]["url"] != served)


def disconnect_repository(archive: Archive, url: str) -> None:
    """Remove the cluster's settings for a repository, so that nodes open it with the keys and the password that work now."""
    for repository in archive.all(resources.BACKUP_REPOSITORIES):
        namespace, name = key = key_of(repository)
        if namespace == journal.NAMESPACE and repository["spec"]["url"] == url:
            del archive.by_key(resources.BACKUP_REPOSITORIES)[key]
            for suffix in ("password", "credentials"):
                archive.by_key(SECRETS).pop(Key(namespace, f"{name}-{suffix}"), None)


async def health_of(archive: Archive) -> health.Survey:
    """Return how healthy the cluster was when its backup was taken."""
    objects = health.ClusterObjects(
        nodes=archive.all(resources.NODES),
        pods=archive.all(resources.PODS),
        controllers={resource.kind: archive.all(resource) for resource in health.CONTROLLERS},
        services=archive.all(SERVICES),
        slices=archive.all(resources.ENDPOINT_SLICES),
        claims=archive.all(resources.PERSISTENT_VOLUME_CLAIMS),
    )
    return await objects.survey()


async def _baseline(archive: Archive) -> Baseline:
    """A backup that was taken during a restore shows less than should run."""
    baseline = Baseline.of((await health_of(archive)).readings)
    stored = archive.get(CONFIG_MAPS, journal.NAME, journal.NAMESPACE)
    if stored and not (earlier := Journal.of(stored)).finished:
        return baseline.merged(Baseline.from_text(earlier.baseline))
    return baseline


def _replace_cluster_file(archive: Archive, text: str, further_drivers: storage_choice.Drivers) -> Drivers:
    """The server stores the file's passwords."""
    before = archive.config
    config_map = archive.cluster_file
    former_drivers = own_drivers(before, config_map)
    config_map["data"][cluster_map.FILE] = extract_passwords(text)[0]
    archive.by_key(SECRETS).pop(CLUSTER_FILE, None)
    config = archive.config
    kept = {KEPT} if before.cloud.backend == config.cloud.backend else set()
    record = recorded_ranges(config_map)
    remove_annotations(config_map, annotations_of(config_map).keys() - kept - {REVOKED, RETIRED})
    if record:  # a surviving server's own file may still have the first ranges
        if before.network.pod_cidrs != config.network.pod_cidrs:
            record = ClusterRanges(config.network.pod_cidrs, config.services.cidrs)
        config_map["metadata"]["annotations"] = {**annotations_of(config_map), RECORD: encode(record)}
    if further_drivers:
        all_kept = json.dumps(storage_choice.kept_drivers(config_map) | further_drivers)
        config_map["metadata"]["annotations"] = {**annotations_of(config_map), KEPT: all_kept}
    drivers = own_drivers(config, config_map)
    return Drivers(drivers, former_drivers - drivers)


def _forget_load_balancers(archive: Archive, *, keeps_cloud: bool) -> list[Loss]:
    """The same cloud finds those of its load balancers that still exist."""
    services = list(filter(cloud_view.ingress_of, archive.all(SERVICES)))
    for obj in (*services, *archive.all(resources.INGRESSES)):
        obj["status"] = {"loadBalancer": {}}
        remove_annotations(obj, [cloud_view.ADDRESSES, cloud_view.LEFT])
    if keeps_cloud or not services:
        return []
    for service in services:
        service["metadata"]["finalizers"] = [name for name in finalizers_of(service) if name != BALANCER_FINALIZER]
    return [Loss(LossKind.ADDRESS, "the addresses of", [ObjectName.of("Service", service) for service in services])]


def _refusals(before: ClusterConfig, config: ClusterConfig, fates: Fates) -> list[str]:
    refusals = []
    if before.services.cidrs != config.services.cidrs:
        refusals.append(f"Services keep their addresses: set services.CIDRs to [{', '.join(before.services.cidrs)}]")
    if fates.kept and before.network.pod_cidrs != config.network.pod_cidrs:
        refusals.append(f"surviving pods keep their addresses: set network.podCIDRs to [{', '.join(before.network.pod_cidrs)}]")
    return refusals


def _node_steps(fates: Fates) -> list[PlanStep]:
    groups = (
        (fates.surviving, "surviving", Method.KEEP, "pods that the backup knows keep running, and newer ones are stopped"),
        (fates.off, "off", Method.LATER, "volumes there are not restored: if a host is lost for good, take it out of the file first"),
        (fates.unmanaged, "joined by hand", Method.LATER, "if the server's address changes, run `moorings install agent --join` there"),
        (fates.lost, "lost", Method.DELETE, "pods are created again"),
    )
    return [
        PlanStep(f"{counted(len(names), 'node')} {fate}", enumeration(sorted(names)), method, notes=[note])
        for names, fate, method, note in groups
        if names
    ]
