"""Authorization of backups. Agents act on these objects as root, so their author needs the rights to do the same by hand."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from moorings_core.base.component_helpers.volume_marks import GROUP, TASK_PLURALS, is_mover
from moorings_core.kubernetes.api.access.attributes import Attributes, forbidden
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.objects import Key, Object, Resource, namespace_of, status_of
from moorings_core.volumes import volume_backups as backups

REPOSITORIES = "backuprepositories"
GUARDED = {(GROUP, plural) for plural in (REPOSITORIES, "backupschedules", *TASK_PLURALS.values())}
NODE_ACCESS = "use-node-access"
"""The verb on backuprepositories for what only a node can do. It is checked cluster-wide, so a RoleBinding never grants it"""


@dataclass(frozen=True, slots=True)
class VolumeBackupGuard:
    """The guard of a request that writes one of GUARDED."""

    access: UnionAuthorizer
    cache: WatchCache
    user: User

    def __call__(self, operation: str, resource: Resource, subresource: str, new: Object | None, old: Object | None) -> None:
        """Refuse a spec that needs rights which the user lacks. Raises Forbidden."""
        if new is None or subresource or (old is not None and old["spec"] == new.get("spec")):
            return
        name = new["metadata"].get("name", "")
        required = "url" if resource.plural == REPOSITORIES else "repositoryName"
        if not _is_readable(new.get("spec"), required):  # guards run before validation
            raise forbidden(resource.group, resource.plural, name, f"spec.{required} is required, and names and addresses must be strings")
        needs = self._of_repository(new) if resource.plural == REPOSITORIES else self._of_use(resource, new)
        for purpose, asked in needs:
            if not self.access.decide(asked).allowed:
                place = f"in namespace {asked.namespace}" if asked.namespace else "cluster-wide, as administrators have it"
                what = f"{asked.plural}/{asked.name}" if asked.name else asked.plural
                raise forbidden(resource.group, resource.plural, name, f"{purpose} requires the verb {asked.verb} on {what} {place}")

    def _of_repository(self, repository: Object) -> Iterator[tuple[str, Attributes]]:
        spec = repository["spec"]
        if backups.is_directory(spec["url"]) or spec.get("endpoint", "") not in ("", *backups.PUBLIC_ENDPOINTS):
            yield "a repository in a directory or at a private endpoint", Attributes(self.user, NODE_ACCESS, GROUP, REPOSITORIES)
        if backups.is_relayed(repository):
            yield "a repository with the servers' identity", Attributes(self.user, NODE_ACCESS, GROUP, REPOSITORIES)
        yield from self._of_secrets(repository)

    def _of_use(self, resource: Resource, obj: Object) -> Iterator[tuple[str, Attributes]]:
        key = backups.repository_key(obj)
        namespace = namespace_of(obj)
        yield "using a repository", Attributes(self.user, "get", GROUP, REPOSITORIES, namespace=key.namespace, name=key.name)
        repository = _find(self.cache, REPOSITORIES, key)
        if repository is None:
            raise forbidden(resource.group, resource.plural, obj["metadata"].get("name", ""), f"no BackupRepository {'/'.join(key)} exists")
        yield from self._of_secrets(repository)
        if resource.kind in ("VolumeBackup", "BackupSchedule"):
            yield "reading the data of a claim", Attributes(self.user, "create", "", "pods", namespace=namespace)
        if resource.kind == "VolumeRestore":
            yield "a restore", Attributes(self.user, "create", "", "persistentvolumeclaims", namespace=namespace)
        if obj["spec"].get("privileged"):
            yield "a privileged restore", Attributes(self.user, NODE_ACCESS, GROUP, REPOSITORIES)

    def _of_secrets(self, repository: Object) -> Iterator[tuple[str, Attributes]]:
        namespace = namespace_of(repository)
        for name in backups.secret_names(repository):
            yield (
                "using a repository",
                Attributes(self.user, "get", "", "secrets", namespace=namespace, name=name),
            )


def secrets_of_movers(cache: WatchCache, node: str, pods: Iterable[Object]) -> Iterator[Key]:
    """Yield the Secrets that a node may read because it carries out an unfinished task with their repository."""
    for pod in pods:
        owner = backups.task_owner(pod)
        if owner is None or not is_mover(pod):
            continue
        task = _find(cache, TASK_PLURALS[owner["kind"]], Key(namespace_of(pod), owner["name"]))
        if task is None or backups.is_finished(task) or status_of(task).get("node") != node:
            continue
        key = backups.repository_key(task)
        if (repository := _find(cache, REPOSITORIES, key)) is not None:
            yield from (Key(key.namespace, name) for name in backups.secret_names(repository))


def _is_readable(spec: object, required: str) -> bool:
    fields = (required, "repositoryNamespace", "passwordSecretName", "credentialsSecretName")
    return isinstance(spec, dict) and bool(spec.get(required)) and all(isinstance(spec.get(field, ""), str) for field in fields)


def _find(cache: WatchCache, plural: str, key: Key) -> Object | None:
    stored = cache.collection(GROUP, plural).get(key)
    return None if stored is None else stored.object
