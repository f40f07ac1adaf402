"""The steps of a trial. Each returns what it has seen to work, or raises MooringsError."""

import secrets
from collections.abc import AsyncIterator, Awaitable, Callable, Collection, Mapping
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from datetime import UTC, datetime
from functools import partial
from pathlib import Path

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.polling import Attempts
from moorings_core.base.terminal.finding_output import PROGRESS
from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.progress import say
from moorings_core.base.threads import in_thread
from moorings_core.client.drain import cordon, uncordon
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NODES, SECRETS
from moorings_core.clusters.lifecycle import creation
from moorings_core.clusters.lifecycle.cloud_machines import CloudMachines
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.hosts import Host
from moorings_core.clusters.lifecycle.session import Options, open_session
from moorings_core.clusters.lifecycle.verification import QUICK_CHECKS, SAMPLE, SETTLE_SECONDS
from moorings_core.clusters.recovery.restore import restore
from moorings_core.clusters.store_backups.backup_retention import backups_of
from moorings_core.clusters.store_backups.scheduled_backup import target_of
from moorings_core.config import installation
from moorings_core.health.check.results import Settings
from moorings_core.health.check.runner import run_checks
from moorings_core.health.check.waiting import attempts
from moorings_core.ports.cluster import BackupsConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.findings import Failed, Skipped, Verdict
from moorings_core.ports.objects import Object, name_of
from moorings_core.volumes.commands.repositories import Address

from .disk_probe import GROWTH, DiskProbe
from .trial_file import ENCRYPTED_CLASS, PLAIN_CLASS

SERVER_CALL_LOG = installation.SERVER_DATA.with_name("cloud-calls.log")
NETWORK_CHECKS = ("pods", "mtu", "service", "nodeport", "dns", "policy")
BACKUP_POLL_SECONDS = 3.0
UNPRINTED = Review(write=lambda _: None)
"""The user has agreed to the whole trial"""


class Trial:
    """One trial cluster. server_calls: the file on this machine that gets the server's call log."""

    _cloud: CloudMachines
    _client: HttpClient

    def __init__(self, file: ClusterFile, options: Options, uid: str, server_calls: Path) -> None:
        self._file = file
        self._options = replace(options, is_trial=True, server_flags=("--cloud-call-log", str(SERVER_CALL_LOG)))
        self._uid = uid
        self._server_calls = server_calls
        self._server = f"{file.config.name}-server-1"
        self._worker = f"{file.config.name}-worker-1"
        self._host: Host | None = None
        self._connections = AsyncExitStack()
        self._disks: dict[str, DiskProbe] = {}

    def steps(self) -> Mapping[str, Callable[[], Awaitable[str]]]:
        """Return the steps by name."""
        return {
            "create": self._create,
            "network": partial(self._check, NETWORK_CHECKS),
            "loadbalancer": partial(self._check, ["loadbalancer"]),
            "disk": partial(self._add_disk, PLAIN_CLASS),
            "encrypted": self._add_encrypted_disk,
            "growth": self._grow_disks,
            "snapshot": self._restore_snapshot,
            "stop": self._stop_worker,
            "recovery": self._recover_server,
        }

    async def fetch_calls(self) -> None:
        """Copy the server's call log, if the server can be reached. Lines that were copied before repeat."""
        if self._host is None:
            return
        try:
            text = await self._host.connection.read(f"cat {SERVER_CALL_LOG}\n")
        except MooringsError as error:
            say(f"warning: the transcript may lack calls of the server: {error}")
            return
        with self._server_calls.open("a") as file:
            file.write(f"{text}\n")

    async def disconnect(self) -> None:
        """Close the connections to the server."""
        self._host = None
        await self._connections.aclose()

    async def _connect(self) -> None:
        """A dry run's session takes no lock, so `create` can run beside it."""
        session = await self._connections.enter_async_context(open_session(self._file, replace(self._options, dry_run=True), self._uid))
        assert session.cloud
        self._cloud = session.cloud
        survey = await session.survey([self._cloud.target(self._cloud.machines[self._server])], is_patient=True)
        for _, reason in survey.unreachable:
            raise Failed(f"{self._server}: {reason}")
        (self._host,) = survey.hosts
        _, self._client = await session.open_api(self._host)
        for disk in self._disks.values():
            disk.client = self._client

    async def _create(self) -> str:
        await creation.create(self._file, self._options, UNPRINTED, uid=self._uid)
        await self._connect()
        await self._await_nodes()
        return "a server and a worker are Ready"

    async def _await_nodes(self) -> None:
        for name in (self._server, self._worker):
            async for _ in attempts(self._options.timeout):
                node = await self._client.get(NODES, name)
                if is_ready(node) and not node["spec"].get("taints"):
                    break
            else:
                raise Failed(f"{name} is not Ready, or still tainted, after {self._options.timeout:g} s")

    async def _check(self, checks: Collection[str]) -> str:
        """A check that is skipped has shown nothing, so it fails the step."""
        options = self._options
        settings = Settings(options.check_image, "", frozenset(checks), (), SAMPLE, (), True, options.timeout, SETTLE_SECONDS)
        findings = await run_checks(self._client, settings, say)
        if problems := [finding for finding in findings if finding.verdict is not Verdict.OK]:
            raise Failed("; ".join(PROGRESS.lines(problems)), tuple(failure for problem in problems for failure in problem.failures))
        return f"passed the checks {', '.join(checks)}" if len(checks) > 1 else "it answers pods and this machine"

    @asynccontextmanager
    async def _only_worker(self) -> AsyncIterator[None]:
        """Have new pods run on the worker, which a later step stops."""
        await cordon(self._client, self._server)
        try:
            yield
        finally:
            await uncordon(self._client, self._server)

    async def _add_disk(self, storage_class: str) -> str:
        disk = DiskProbe(self._client, self._options, storage_class, storage_class)
        async with self._only_worker():
            await disk.start()
        await disk.write()
        await disk.verify()
        self._disks[storage_class] = disk
        return "a pod wrote to a new disk"

    async def _add_encrypted_disk(self) -> str:
        await self._create_secret("volume-encryption", "encryptionPassphrase")
        return await self._add_disk(ENCRYPTED_CLASS)

    async def _create_secret(self, name: str, key: str) -> Object:
        secret = {"metadata": {"name": name, "namespace": "kube-system"}, "stringData": {key: secrets.token_hex(32)}}
        return await self._client.create(SECRETS, {"apiVersion": "v1", "kind": "Secret", **secret})

    def _working_disks(self) -> list[DiskProbe]:
        if not self._disks:
            raise Skipped("no disk works")
        return list(self._disks.values())

    async def _grow_disks(self) -> str:
        manner = "while it was mounted"
        async with self._only_worker():
            for disk in self._working_disks():
                if not await disk.grow():
                    manner = "when it was mounted again, since the node can't grow it online"
                await disk.verify()
        return f"each disk grew by {GROWTH >> 30} GiB {manner}"

    async def _restore_snapshot(self) -> str:
        copy = await self._working_disks()[0].copy()
        await copy.verify()
        return "a new disk has the snapshot's data, and nothing later"

    async def _stop_worker(self) -> str:
        disks = self._working_disks()
        await self._cloud.stop(self._cloud.machines[self._worker])
        for disk in disks:
            await disk.ready_pod(away_from=self._worker)
            await disk.verify()
        await creation.create(self._file, self._options, UNPRINTED, uid=self._uid)
        await self._await_nodes()
        return "pods and disks left the stopped worker, which then came back"

    async def _recover_server(self) -> str:
        disks = self._working_disks()
        secret = await self._create_secret("before-recovery", "value")
        await in_thread(partial(self._await_backup, datetime.fromisoformat(secret["metadata"]["creationTimestamp"])))
        for disk in disks:
            await disk.write()
        await self.fetch_calls()
        await self.disconnect()
        await self._cloud.delete("deleting the server", [self._cloud.machines[self._server]])

        await restore(self._file, Address(), "", self._options, UNPRINTED, replaces_store=False)
        await self._connect()
        restored = await self._client.get(SECRETS, name_of(secret), "kube-system")
        if restored["data"] != secret["data"]:
            raise Failed("a Secret has changed in the restore")
        for disk in disks:
            await disk.verify()
        await self._await_nodes()
        await self._check(QUICK_CHECKS)
        return "a new server has the objects from the bucket, and the disks have all data"

    def _await_backup(self, after: datetime) -> None:
        """Both times are the server's."""
        config = self._file.config
        assert self._cloud.buckets
        bucket = target_of(BackupsConfig(self._cloud.buckets.url), config)
        for _ in Attempts(self._options.timeout, BACKUP_POLL_SECONDS):
            backups = backups_of(config.name, self._uid, bucket.names(), datetime.max.replace(tzinfo=UTC))
            if any(time > after for time in backups.values()):
                return
        raise Failed(f"the server has written no backup to its bucket in {self._options.timeout:g} s")
