"""What manifests and new nodes add to a cluster: pods and claims as the API would store them, and the pods that they replace."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from moorings_core.base.limits import MAX_PLANNED_PODS
from moorings_core.client import resources as r
from moorings_core.ports.errors import ApiError, Forbidden
from moorings_core.ports.objects import Key, Object, Resource, key_of, name_of, namespace_of, uid_of

from . import workloads
from .errors import BadInput
from .manifests import Manifest
from .snapshot import MUTATING, POLICIES, Snapshot
from .workloads import SCALABLE, WORKLOADS, Rollout

if TYPE_CHECKING:
    from .dry_run import DryRun

SETTING = (r.NAMESPACES, *POLICIES, r.PERSISTENT_VOLUMES, r.PERSISTENT_VOLUME_CLAIMS, r.SERVICES, r.POD_GROUPS)
"""What a manifest may bring that bears on where pods go, in the order in which it is created"""
READ = WORKLOADS | {(each.api_version, each.kind): each for each in SETTING}


@dataclass(slots=True)
class Additions:
    """objects: all that is new but pods. refused: pods that admission would reject, with its message."""

    objects: Snapshot = field(default_factory=lambda: defaultdict(list))
    pods: list[Object] = field(default_factory=list)
    daemons: list[Object] = field(default_factory=list)
    """The pods of the cluster's DaemonSets for new nodes"""
    ending: list[Object] = field(default_factory=list)
    refused: list[tuple[Object, str]] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)


class Applier:
    """Applies manifests to a dry run, once. Raises BadInput for an object that the API would not take."""

    def __init__(self, api: DryRun, cluster: Snapshot, namespace: str) -> None:
        self._api, self._cluster, self._namespace, self._made = api, cluster, namespace, Additions()
        self._claims = set(map(key_of, cluster[r.PERSISTENT_VOLUME_CLAIMS]))
        self._quotas: set[str] = set()

    async def apply(self, manifests: Sequence[Manifest], replicas: int | None, nodes: Sequence[Object], new: Sequence[Object]) -> Additions:
        """Return the additions. nodes: all that will be there; new: those of them that are added."""
        given = self._by_resource(manifests)
        replaced = {key_of(each.obj) for each in given[r.DAEMON_SETS]}
        daemon_sets = [each for each in self._cluster[r.DAEMON_SETS] if new and key_of(each) not in replaced]
        await self._prepare(given, daemon_sets)
        rollouts = await self._rollouts(given, replicas, nodes)
        for owner in daemon_sets:
            self._made.daemons += await self._admitted(list(workloads.daemon_pods(owner, new)), owner)
        for each in sorted(rollouts, key=lambda each: not each.ending):  # those that replace pods before the quotas are there
            if not each.ending:
                await self._copy_quotas(namespace_of(each.owner))
            self._made.pods += await self._admitted(each.new, each.owner)
            self._made.ending += each.ending
        return self._made

    def _by_resource(self, manifests: Sequence[Manifest]) -> dict[Resource, list[Manifest]]:
        given, ignored = defaultdict[Resource, list[Manifest]](list), set()
        for source, obj in manifests:
            if (resource := READ.get((obj["apiVersion"], obj["kind"]))) is None:
                ignored.add(f"{obj['kind']} ({obj['apiVersion']})")
                continue
            namespace = str(obj["metadata"].get("namespace") or self._namespace) if resource.namespaced else ""
            given[resource].append(Manifest(source, obj | {"metadata": obj["metadata"] | {"namespace": namespace}}))
        if ignored:
            self._made.notes.append(f"Ignored: {', '.join(sorted(ignored))}.")
        if manifests and any(self._cluster[each] for each in MUTATING):
            self._made.notes.append("The cluster has mutating webhooks or policies; their changes to pods are not simulated.")
        return given

    async def _prepare(self, given: dict[Resource, list[Manifest]], daemon_sets: Sequence[Object]) -> None:
        """Create what admission reads: the manifests' objects, then the cluster's of other names."""
        used = {key_of(each).namespace for each in (*daemon_sets, *(m.obj for some in given.values() for m in some))}
        for resource in SETTING:
            for manifest in given[resource]:
                await self._add_setting(resource, manifest)
            for each in self._cluster[resource] if resource in (r.NAMESPACES, *POLICIES) else ():
                if (name_of(each) if resource == r.NAMESPACES else key_of(each).namespace) in used | {""}:
                    await self._api.copy(resource, each)
            if resource == r.NAMESPACES:
                await self._add_missing_namespaces(used - {""})

    async def _add_missing_namespaces(self, used: set[str]) -> None:
        known = {name_of(each) for each in (*self._cluster[r.NAMESPACES], *self._made.objects[r.NAMESPACES])}
        for name in sorted(used - known):
            self._made.notes.append(f"The namespace {name} does not exist yet.")
            await self._api.namespace(name)

    async def _add_setting(self, resource: Resource, manifest: Manifest) -> None:
        """Claims and volumes that exist stay bound as they are. Of a Service only the selector counts: no address is allocated."""
        if resource in (r.PERSISTENT_VOLUMES, r.PERSISTENT_VOLUME_CLAIMS) and key_of(manifest.obj) in map(key_of, self._cluster[resource]):
            return
        if resource == r.POD_GROUPS and resource not in self._cluster:
            raise manifest.error("the cluster serves no PodGroups: they need the feature gate GenericWorkload")
        if resource == r.SERVICES and isinstance(spec := manifest.obj.get("spec"), dict):
            manifest = manifest._replace(obj=manifest.obj | {"spec": {"clusterIP": "None", "selector": spec.get("selector")}})
        made = await self._create(resource, manifest)
        self._made.objects[resource].append(made | ({"status": {"phase": "Available"}} if resource == r.PERSISTENT_VOLUMES else {}))

    async def _create(self, resource: Resource, manifest: Manifest) -> Object:
        try:
            return await self._api.create(resource, manifest.obj)
        except ApiError as error:
            raise manifest.error(error) from error

    async def _rollouts(self, given: dict[Resource, list[Manifest]], replicas: int | None, nodes: Sequence[Object]) -> list[Rollout]:
        scalable = sum(len(given[each]) for each in SCALABLE)
        if replicas is not None and scalable != 1:
            raise BadInput(f"--replicas needs --add with exactly one workload that has replicas, and there are {scalable}")
        found, left = [], MAX_PLANNED_PODS
        for resource, manifest in [(kind, each) for kind in WORKLOADS.values() for each in given[kind]]:
            workload = await self._workload(resource, manifest)
            if (left := left - (workloads.size_of(workload) if replicas is None else replicas)) < 0:
                raise manifest.error(f"more than {MAX_PLANNED_PODS:,} pods")
            found.append(workloads.rollout(workload, replicas, self._cluster, nodes))
            if (controllers := WORKLOADS[found[-1].owner["apiVersion"], found[-1].owner["kind"]]) != r.PODS:
                self._made.objects[controllers].append(found[-1].owner)
        return found

    async def _workload(self, resource: Resource, manifest: Manifest) -> Object:
        """A Pod is only checked here, and admitted with all others."""
        if resource != r.PODS:
            return await self._create(resource, manifest)
        metadata = manifest.obj["metadata"]
        pod = manifest.obj | {"metadata": metadata | {"name": metadata.get("name") or f"{metadata['generateName']}new", "uid": "new"}}
        try:
            await self._api.create(resource, pod, keep=False)
        except Forbidden:
            pass  # it is reported as refused
        except ApiError as error:
            raise manifest.error(error) from error
        return pod

    async def _copy_quotas(self, namespace: str) -> None:
        for quota in (each for each in self._cluster[r.RESOURCE_QUOTAS] if key_of(each).namespace == namespace):
            self._quotas.add(namespace)
            await self._api.copy(r.RESOURCE_QUOTAS, quota)

    async def _admitted(self, pods: Sequence[Object], owner: Object) -> list[Object]:
        """Admit the first pod and give the others the same changes; under a quota each one, until one is refused."""
        admitted: list[Object] = []
        for pod in pods:
            try:
                alone = not admitted or key_of(pod).namespace in self._quotas
                made = await self._api.create(r.PODS, pod) if alone else _like(pod, pods[0], admitted[0])
                await self._add_claims(made, owner)
            except ApiError as error:
                self._made.refused += [(each, str(error).partition("is forbidden: ")[2] or str(error)) for each in pods[len(admitted) :]]
                break
            admitted.append(made)
        return admitted

    async def _add_claims(self, pod: Object, owner: Object) -> None:
        for name, template in workloads.claims_of(pod, owner):
            if (key := Key(key_of(pod).namespace, name)) not in self._claims:
                self._claims.add(key)
                claim = {
                    "metadata": (template.get("metadata") or {}) | {"name": name, "namespace": key.namespace},
                    "spec": template["spec"],
                }
                self._made.objects[r.PERSISTENT_VOLUME_CLAIMS].append(await self._api.create(r.PERSISTENT_VOLUME_CLAIMS, claim))


def _like(pod: Object, first: Object, admitted: Object) -> Object:
    own = {name: value for name, value in pod["spec"].items() if value != first["spec"].get(name)}
    metadata = admitted["metadata"] | pod["metadata"] | {"uid": f"{uid_of(admitted)}-{name_of(pod)}"}
    return admitted | {"metadata": metadata, "spec": admitted["spec"] | own}
