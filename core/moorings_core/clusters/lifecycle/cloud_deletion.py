"""`moorings cluster delete` in a cloud. Servers go first, because they would create load balancers and disks again."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import partial

from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.base.terminal.progress import say, step
from moorings_core.base.threads import in_thread
from moorings_core.ports.buckets import BucketUnavailable
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.machines import SERVER
from moorings_core.ports.provisioning import CloudResource

from .cloud_machines import CloudMachines
from .errors import StepFailed, listing
from .local_files import directories_of
from .session import Session

DATA_KINDS = ("disk", "volume", "snapshot", "bucket")


class CloudDeletion:
    """Deletes the cluster or, if there is none, the data that those of its name have left. See `HostDeletion` for the methods."""

    def __init__(self, session: Session, cloud: CloudMachines, *, delete_data: bool) -> None:
        self._session = session
        self._cloud = cloud
        self._delete_data = delete_data
        self._buckets: dict[str, str] = {}
        self._owners = [cloud.uid]
        """The UIDs whose resources, apart from buckets, this command is about"""
        self._unnamed: list[str] = []
        self._left: list[CloudResource] = []
        self._has_deleted = False
        self._failures: list[str] = []
        self.has_cluster = cloud.exists

    async def plan(self) -> list[PlanStep]:
        """Return what `run` will do."""
        await in_thread(self._inspect)
        if not (self.has_cluster or self._delete_data):
            return []
        steps = [PlanStep(f"machine {name}", machine.zone, Method.DELETE) for name, machine in sorted(self._cloud.machines.items())]
        for resource in self._left:
            is_kept = resource.kind in DATA_KINDS and not self._delete_data
            steps.append(PlanStep(f"{resource.kind} {resource.name}", resource.detail, Method.KEEP if is_kept else Method.DELETE))
        return [PlanStep("leftovers", "of an earlier deletion", Method.DELETE)] if self.has_cluster and not steps else steps

    async def run(self) -> None:
        """Delete it all. What tells the UID to a repeated command goes last: the network, or without one the bucket.

        After a failure, all else that is billed is still deleted. Raises StepFailed with all failures.
        """
        if self.has_cluster:
            await self._delete_cluster()
        elif self._delete_data and self._left:
            await self._delete_kept()
        else:
            return
        if self._failures:
            heading = "the deletion is incomplete. Correct this, then repeat the command"
            raise StepFailed(f"{listing(heading, dict.fromkeys(self._failures))}\n{await in_thread(self._remainder)}")
        self._has_deleted = True
        self._left = await in_thread(self._resources)

    def outcome(self) -> str:
        """Return what is left. Raises StepFailed if that may be data which the user has asked to delete."""
        name = self._session.config.name
        if self._delete_data:
            self._require_no_data()
        if self._left:
            heading = f"these resources of the cluster {self._cloud.uid if self.has_cluster else name} remain, and may still cost money"
            lines = [listing(heading, map(str, self._left))]
        elif self._has_deleted:
            lines = ["nothing of the cluster is left in the cloud"]
        else:
            advice = "if it still runs, check the region, the project and your credentials"
            lines = [f"the cloud has no cluster {name}"]
            lines += [f"but {directory} belongs to a cluster with that name: {advice}" for directory in directories_of(name)]
        for uid in sorted(self._buckets.keys() - self._own_buckets().keys()):
            lines.append(f"an earlier cluster named {name} has left {self._buckets[uid]}; another run with --delete-data deletes its data")
        return "\n".join(lines)

    def _require_no_data(self) -> None:
        if data := [str(resource) for resource in self._left if resource.kind in DATA_KINDS]:
            raise StepFailed(listing("the cloud still has this data: repeat this command", data))
        if self._unnamed:
            sweep = f"moorings cloud sweep --config {self._session.file.path} --cluster"
            heading = "disks or snapshots remain whose cluster's name is not known. If `cluster delete` has printed one of these UIDs, run"
            raise StepFailed(listing(heading, [f"{sweep} {uid} --delete --delete-disks" for uid in self._unnamed]))

    def _inspect(self) -> None:
        cloud = self._cloud
        try:
            self._buckets = dict(cloud.buckets.listed()) if cloud.buckets else {}
        except MooringsError as error:
            if self._delete_data and not isinstance(error, BucketUnavailable):
                raise
            say(f"warning: if the cluster has a bucket with backups, that remains: {error}")
        if not self.has_cluster:
            kept = cloud.provisioner.kept_disks()
            self._owners = [*kept.named, *(uid for uid in kept.unnamed if uid in self._buckets)]
            self._unnamed = [uid for uid in kept.unnamed if uid not in self._buckets]
        self._left = self._resources()

    def _own_buckets(self) -> Mapping[str, str]:
        return {uid: url for uid, url in self._buckets.items() if uid == self._cloud.uid or not self.has_cluster}

    def _resources(self) -> list[CloudResource]:
        resources = [resource for uid in self._owners for resource in self._cloud.provisioner_of(uid).resources()]
        return [*resources, *(CloudResource("bucket", url, "backups of the store") for url in self._own_buckets().values())]

    def _remainder(self) -> str:
        try:
            machines = [f"machine {machine.name}" for machine in self._cloud.provisioner.machines()]
            return listing("what remains", [*machines, *map(str, self._resources())])
        except MooringsError as error:
            return f"what remains can't be listed: {error}"

    @contextmanager
    def _attempt(self) -> Iterator[None]:
        try:
            yield
        except MooringsError as error:
            self._failures.append(str(error))

    async def _delete_cluster(self) -> None:
        provisioner = self._cloud.provisioner
        await self._delete_machines()
        if not self._failures and not self._cloud.unreachable_zones:
            self._session.files.remove()
        with self._attempt(), step("load balancers, addresses and other billed resources"):
            await in_thread(partial(provisioner.delete_billed, delete_disks=self._delete_data))
        await in_thread(self._delete_buckets)
        if not self._failures:
            with self._attempt(), step("routes, firewall and network"):
                await in_thread(partial(provisioner.destroy, delete_disks=self._delete_data))

    async def _delete_machines(self) -> None:
        cloud = self._cloud
        with self._attempt():
            await cloud.delete("deleting servers", [machine for machine in cloud.machines.values() if SERVER in machine.roles])
        with self._attempt():
            # Listed again: a server may have replaced a machine meanwhile.
            machines = await in_thread(cloud.provisioner.machines)
            await cloud.delete("deleting nodes", [machine for machine in machines if not (self._failures and SERVER in machine.roles)])
            if not self._failures and (remaining := await in_thread(cloud.provisioner.machines)):
                raise StepFailed(f"the cloud still has the machine {remaining[0].name}")

    async def _delete_kept(self) -> None:
        for uid in self._owners:
            with self._attempt(), step("deleting kept data"):
                await in_thread(partial(self._cloud.provisioner_of(uid).destroy, delete_disks=True))
        await in_thread(self._delete_buckets)

    def _delete_buckets(self) -> None:
        for uid, url in self._own_buckets().items() if self._delete_data else ():
            buckets = self._cloud.provisioner_of(uid).buckets()
            assert buckets is not None
            with self._attempt(), step(f"deleting {url}"):
                buckets.delete()
                del self._buckets[uid]
