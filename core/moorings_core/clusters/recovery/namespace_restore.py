"""`moorings cluster restore --namespace`: the objects and volumes of one namespace, into the running cluster."""

from __future__ import annotations

import copy
from dataclasses import dataclass, replace
from functools import partial

from moorings_core.base.component_helpers.volume_marks import AWAITS_DATA
from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.base.component_helpers.workload_health import Baseline
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import Plan, PlanStep
from moorings_core.base.terminal.progress import say, step
from moorings_core.base.threads import in_thread
from moorings_core.client.health import HealthCheck
from moorings_core.client.resources import NAMESPACES, PERSISTENT_VOLUME_CLAIMS, SERVICE_ACCOUNTS, SERVICES
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import Refused, StepFailed, listing
from moorings_core.clusters.lifecycle.local_files import work_directory
from moorings_core.clusters.lifecycle.parallel import for_all
from moorings_core.clusters.lifecycle.session import Options, open_session
from moorings_core.ports.client import Client
from moorings_core.ports.errors import AlreadyExists, ApiError, Invalid
from moorings_core.ports.losses import Waiver, enumeration
from moorings_core.ports.objects import Object, finalizers_of, key_of, name_of, owner_references_of, resource_version_of, uid_of
from moorings_core.volumes.commands import repositories
from moorings_core.volumes.commands.repositories import Address
from moorings_core.volumes.commands.restores import restore_entry, size_for

from .archive import Archive
from .backup import running_server
from .journal import NAMESPACE
from .namespace_grants import outside_losses
from .namespace_objects import ORDER, Item, forget_node_ports, items_of
from .namespace_plan import NamespacePlan
from .restore import open_source
from .rewrite import health_of
from .sources import Source, or_scheduled

OF_THE_CLUSTER = ("kube-system", "kube-node-lease", "kube-public", "moorings-access", "moorings-gateway")


@dataclass(frozen=True, slots=True)
class NamespaceRequest:
    """namespace: its name in the backup. target: its name in the cluster. cluster: the name of the backup's cluster."""

    namespace: str
    target: str
    cluster: str
    overwrites: bool = False


async def restore_namespace(
    file: ClusterFile, address: Address, prefix: str, request: NamespaceRequest, options: Options, review: Review
) -> None:
    """Restore a namespace, or continue to. Raises MooringsError."""
    if own := {request.namespace, request.target}.intersection(OF_THE_CLUSTER):
        raise Refused(f"the namespace {min(own)} belongs to the cluster itself, and comes back only with all of it")
    address = await in_thread(partial(or_scheduled, file, address))  # a backup of the store alone has no volumes
    with work_directory(f"{file.config.name}.source", is_exclusive=False) as directory:
        source, archive = await open_source(file, address, prefix, directory, request.cluster)
        async with open_session(file, options, is_exclusive=False) as session:
            api, client = await session.open_api(await running_server(session))
            restore = await NamespaceRestore.prepare(client, source, archive, request)
            if review.accepts(Plan(f"cluster {file.config.name}", await restore.steps(options), api.url)):
                await restore.run(options)


class NamespaceRestore:
    """One run of the command. It keeps no journal: a claim waits until it has its data, and a second run finds what exists."""

    def __init__(self, client: Client, source: Source, archive: Archive, namespace: str, plan: NamespacePlan) -> None:
        self._client = client
        self._source = source
        self._archive = archive
        self._namespace = namespace
        self._plan = plan
        self._objects = {uid_of(item.stored): obj for item in plan.items if (obj := plan.existing(item))}
        """The cluster's objects, by the UIDs that they have in the backup"""
        self._failures: list[str] = []

    @classmethod
    async def prepare(cls, client: Client, source: Source, archive: Archive, request: NamespaceRequest) -> NamespaceRestore:
        """Read what the target has. Raises MooringsError."""
        if archive.get(NAMESPACES, request.namespace) is None:
            others = enumeration(sorted(map(name_of, archive.all(NAMESPACES))))
            advice = "--id chooses an earlier backup" if source.backup else "`moorings cluster backups` lists others to name as BACKUP"
            raise Refused(f"{source.title} has no namespace {request.namespace}, only {others}. {advice}")
        items = items_of(archive, request.namespace, request.target)
        entries = {entry["claim"]: entry for entry in source.entries if entry["namespace"] == request.namespace}
        for item in items:
            if item.had_data and (entry := entries.get(name_of(item.manifest))):
                requests = item.manifest["spec"]["resources"]["requests"]
                requests["storage"] = max(requests["storage"], size_for(entry), key=size)
        plan = await NamespacePlan.read(client, request.target, items, entries, overwrites=request.overwrites)
        return cls(client, source, archive, request.namespace, plan)

    async def steps(self, options: Options) -> list[PlanStep]:
        """Return the steps. Raises ApiError."""
        outside = await outside_losses(self._client, self._archive, self._namespace, self._plan.target)
        return await self._plan.steps(self._client, options.waivers, outside)

    async def run(self, options: Options) -> None:
        """Raises MooringsError."""
        plan = self._plan
        has_backups = any(name_of(item.manifest) in plan.entries for item in plan.unfilled)
        address = self._source.address if has_backups else None
        repository = await repositories.connect(self._client, NAMESPACE, address, may_create=False) if address else {}
        with step("objects"):
            written = list(filter(plan.is_written, plan.items))
            for item in (item for item in written if item.resource.kind in ORDER):
                await self._write(item)
            self._require_no_failures()  # a StatefulSet would create an empty claim in place of a missing one
            for item in (item for item in written if item.resource.kind not in ORDER):
                await self._write(item)
            await self._restore_owners()
        claims = {name_of(item.manifest): item for item in plan.unfilled if uid_of(item.stored) in self._objects}
        await for_all("giving claims their data", claims, lambda item: self._fill(name_of(item.manifest), repository))
        self._require_no_failures()
        await self._await_workloads(options)

    def _require_no_failures(self) -> None:
        if self._failures:
            raise StepFailed(listing("the cluster has refused these objects; correct that, and repeat the command", self._failures))

    async def _write(self, item: Item) -> None:
        try:
            self._objects[uid_of(item.stored)] = await self._put(item, item.manifest)
        except AlreadyExists:  # a controller was faster, as with the ServiceAccount `default` of a new namespace
            present = await self._client.get(item.resource, name_of(item.manifest), key_of(item.manifest).namespace)
            is_default_account = item.resource == SERVICE_ACCOUNTS and name_of(present) == "default"
            self._objects[uid_of(item.stored)] = await self._replace(item, item.manifest, present) if is_default_account else present
            if not is_default_account:
                self._failures.append(f"{item.name}: something else has created it meanwhile")
        except ApiError as error:
            self._failures.append(f"{item.name}: {error}")

    async def _put(self, item: Item, manifest: Object) -> Object:
        if self._plan.existing(item):
            return await self._replace(item, manifest, await self._client.get(item.resource, name_of(manifest), key_of(manifest).namespace))
        try:
            return await self._client.create(item.resource, manifest)
        except Invalid as error:
            if item.resource != SERVICES or "already allocated" not in str(error):
                raise
        say(f"warning: {item.name} gets other node ports, because its own are in use")
        manifest = copy.deepcopy(manifest)
        forget_node_ports(manifest)
        return await self._client.create(item.resource, manifest)

    async def _replace(self, item: Item, manifest: Object, present: Object) -> Object:
        kept = {
            "resourceVersion": resource_version_of(present),
            "finalizers": finalizers_of(present),
            "ownerReferences": owner_references_of(present),
        }
        return await self._client.update(item.resource, manifest | {"metadata": manifest["metadata"] | kept})

    async def _restore_owners(self) -> None:
        """Afterwards, because the garbage collector deletes an object whose owner does not exist yet."""
        for item in self._plan.items:
            obj = self._objects.get(uid_of(item.stored))
            owners = [owner for owner in owner_references_of(item.stored) if owner["uid"] in self._objects]
            if obj and owners and self._plan.is_written(item) and not owner_references_of(obj):
                references = [owner | {"uid": uid_of(self._objects[owner["uid"]])} for owner in owners]
                await self._client.patch(item.resource, name_of(obj), key_of(obj).namespace, {"metadata": {"ownerReferences": references}})

    async def _fill(self, claim: str, repository: Object) -> None:
        target = self._plan.target
        if entry := self._plan.entries.get(claim):
            await restore_entry(self._client, repository, entry, target, {"privileged": True})
        else:
            await self._client.patch(PERSISTENT_VOLUME_CLAIMS, claim, target, {"metadata": {"annotations": {AWAITS_DATA: None}}})

    async def _await_workloads(self, options: Options) -> None:
        """What was healthy in the backup has to be healthy under its new UID."""
        if Waiver.SKIP_HEALTH_CHECK in options.waivers:
            return
        readings = [reading for reading in (await health_of(self._archive)).readings if reading.uid in self._objects]
        health = HealthCheck(self._client, options.timeout, options.waivers, say)
        health.baseline = Baseline.of(replace(reading, uid=uid_of(self._objects[reading.uid])) for reading in readings)
        await health.confirm(f"the restore of {self._plan.target}", restarts_pods=True)
