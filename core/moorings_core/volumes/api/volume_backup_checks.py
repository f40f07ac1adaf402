"""Admission plugin VolumeBackups: valid addresses and schedules, immutable specs, and protection of passwords and unfinished restores."""

from moorings_core.base.component_helpers import volume_marks
from moorings_core.base.component_helpers.volume_marks import GROUP, HOLD, TASK_PLURALS
from moorings_core.kubernetes.api.admission.attributes import Attributes
from moorings_core.kubernetes.api.admission.plugin import ClusterView, PluginStep
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.ports.objects import Key, annotation_of, name_of, status_of
from moorings_core.volumes import volume_backups as backups
from moorings_core.volumes.backup_sets import SELECTORS, selection_of

from .persistent_volume_claim_switch import CONTROLLERS

PLUGIN = "VolumeBackups"
REPOSITORIES = "backuprepositories"


def is_mover_of_cluster(cache: WatchCache, a: Attributes) -> bool:
    """Whether a write is the mover pod of a backup or restore of the whole cluster, which no namespace's quota may stop."""
    if a.context.user.name != CONTROLLERS or a.resource.kind != "Pod" or not (owner := backups.task_owner(a.new)):
        return False
    task = cache.collection(GROUP, TASK_PLURALS[owner["kind"]]).get(Key(a.key.namespace, owner["name"]))
    return task is not None and backups.repository_key(task.object).namespace == "kube-system"


def check_repository(cluster: ClusterView, a: Attributes) -> None:
    """Refuse a bad address, and S3 without keys: restic would look for the node's own. Raises Forbidden."""
    spec = a.new["spec"]
    if problem := backups.address_problem(spec["url"], spec.get("endpoint", ""), has_relay=backups.is_relayed(a.new)):
        raise a.forbidden(problem)
    if not backups.is_directory(spec["url"]) and not spec.get("credentialsSecretName"):
        raise a.forbidden("a repository in S3 needs spec.credentialsSecretName: the credentials of nodes are never used")


def check_immutable(cluster: ClusterView, a: Attributes) -> None:
    """Refuse a changed spec: rights were checked for the first one. Raises Forbidden."""
    if a.old is not None and a.new["spec"] != a.old["spec"]:
        raise a.forbidden("spec is immutable: delete the object and create another one; the backups stay in the repository")


def check_schedule(cluster: ClusterView, a: Attributes) -> None:
    """Refuse an invalid cron expression or time zone, a date that never comes, and an unclear choice of claims. Raises Forbidden."""
    if problem := backups.schedule_problem(a.new["spec"]):
        raise a.forbidden(problem)
    if len(selection_of(a.new["spec"])) != 1:
        raise a.forbidden(f"spec needs exactly one of {', '.join(SELECTORS)}")


def check_paths(cluster: ClusterView, a: Attributes) -> None:
    """Refuse a restore whose paths are not below the volume's root. Raises Forbidden."""
    if problem := backups.paths_problem(a.new["spec"]):
        raise a.forbidden(problem)


def protect_password(cluster: ClusterView, a: Attributes) -> None:
    """Refuse to delete or change the password of a repository, unless its namespace is being deleted. Raises Forbidden."""
    if a.old is None:
        return
    password = (a.old.get("data") or {}).get(backups.PASSWORD)
    if password is None or (a.object is not None and (a.object.get("data") or {}).get(backups.PASSWORD) == password):
        return
    namespace = cluster.cache.collection("", "namespaces").get(Key("", a.key.namespace))
    if namespace is None or "deletionTimestamp" in namespace.object["metadata"]:
        return
    for stored in cluster.cache.collection(GROUP, REPOSITORIES).select(a.key.namespace):
        repository = stored.object
        if repository["spec"]["passwordSecretName"] == a.key.name and status_of(repository).get("id"):
            raise a.forbidden(
                f"the backups in {repository['spec']['url']} can't be read without this password: "
                f"keep a copy of it, then delete the BackupRepository {name_of(repository)} first"
            )


def protect_restore(cluster: ClusterView, a: Attributes) -> None:
    """Refuse to release a claim that a task still fills. Raises Forbidden."""
    if a.old is None or a.context.user.name == CONTROLLERS:
        return
    is_filled = backups.task_owner(a.old) is not None or volume_marks.filler_of(a.old)
    if is_filled and annotation_of(a.old, HOLD) and not annotation_of(a.new, HOLD):
        raise a.forbidden(f"the claim's data is incomplete, so the annotation {HOLD} has to stay")


VALIDATE = (
    PluginStep(PLUGIN, check_repository, ("CREATE",), (GROUP, REPOSITORIES)),
    *(PluginStep(PLUGIN, check_immutable, ("UPDATE",), (GROUP, plural)) for plural in (REPOSITORIES, *TASK_PLURALS.values())),
    PluginStep(PLUGIN, check_schedule, ("CREATE", "UPDATE"), (GROUP, "backupschedules")),
    PluginStep(PLUGIN, check_paths, ("CREATE",), (GROUP, "volumerestores")),
    PluginStep(PLUGIN, protect_password, ("UPDATE", "DELETE"), ("", "secrets")),
    PluginStep(PLUGIN, protect_restore, ("UPDATE",), ("", "persistentvolumeclaims"), ("", "status")),
)
