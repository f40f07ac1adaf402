"""The mover of a VolumeBackup, a VolumeRestore or a RepositoryRequest: mounts the volume, and has the copier do the job."""

from __future__ import annotations

import asyncio
import base64
from contextlib import suppress

from moorings_core.backoff import Backoff
from moorings_core.client.resources import BACKUP_REPOSITORIES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, SECRETS
from moorings_core.component_helpers import volume_backups as backups
from moorings_core.component_helpers.volume_backups import RUNNING
from moorings_core.component_helpers.volume_matching import size
from moorings_core.component_helpers.volume_moves import HOLD, move_of
from moorings_core.limits import MAX_BACKUP_PASSWORD_BYTES
from moorings_core.polling import Attempts
from moorings_core.ports.errors import MooringsError, NotFound, reason_of
from moorings_core.ports.objects import Object, annotation_of
from moorings_core.volume_copy.backups.job import JobFailed
from moorings_core.volume_copy.tree import root_of

from .copier import copier
from .mounting import mount
from .node import MoverNode
from .sending import AWAY, SHORT_SECONDS
from .watched_move import WatchedMove

ATTEMPTS = 10
"""How often a job is started before the task fails, as when the node's memory never suffices"""
MOUNT_SECONDS = 600.0
MAX_CREDENTIAL_BYTES = 64 * 1024
JOBS = {"VolumeBackup": "backup", "VolumeRestore": "restore", "RepositoryRequest": "request"}


class TaskMover:
    """One attempt at a task."""

    def __init__(self, node: MoverNode, pod: Object, task: WatchedMove) -> None:
        self._node = node
        self._pod = pod
        self._task = task
        self._report: Object = dict(task.side("mover"))

    async def run(self) -> None:
        """Do the job and report its end. Raises what interrupts it, once that is in the status; the caller tries again."""
        if self._task.status.get("phase") != RUNNING or self._report.get("done") or self._report.get("failed"):
            return
        try:
            attempt = self._report.get("attempt", 0) + 1
            if attempt > ATTEMPTS:
                raise JobFailed("Interrupted", f"given up after {ATTEMPTS} attempts: {self._report.get('error') or 'the agent has ended'}")
            await self._say({"attempt": attempt})
            order = {"job": JOBS[self._task.object["kind"]], "repository": await self._repository()}
            order |= {"options": await self._options(), "place": await self._workplace()}
            async with copier(order) as process:
                while "progress" in (message := await process.answer()):
                    await self._show(message["progress"])
                    process.send({})  # the copier waits for this, so nothing is written before `begun` is stored
            await self._say({"error": ""} | message["result"])
        except JobFailed as error:
            await self._say({"failed": True, "reason": error.reason, "error": str(error)})
        except (MooringsError, OSError, TimeoutError) as error:
            await self._say({"error": f"{self._node.name}: {reason_of(error)}"})
            raise

    async def _repository(self) -> Object:
        """Return the fields of `job.Repository`."""
        key = backups.repository_key(self._task.object)
        try:
            repository = await self._node.client.get(BACKUP_REPOSITORIES, key.name, key.namespace)
        except NotFound as error:
            raise JobFailed("RepositoryNotFound", f"BackupRepository {'/'.join(key)} was deleted") from error
        spec = repository["spec"]
        password = (await self._secret(spec["passwordSecretName"], key.namespace)).get(backups.PASSWORD, "")
        if not password or len(password.encode()) > MAX_BACKUP_PASSWORD_BYTES:
            limit = f"1 to {MAX_BACKUP_PASSWORD_BYTES} bytes of text"
            raise JobFailed("SecretInvalid", f"Secret {spec['passwordSecretName']} needs the key `{backups.PASSWORD}`, with {limit}")
        credentials = await self._secret(spec["credentialsSecretName"], key.namespace) if "credentialsSecretName" in spec else {}
        return {
            "uid": repository["metadata"]["uid"],
            "id": (repository.get("status") or {}).get("id", ""),
            "password": password,
            **{field: spec.get(field, "") for field in ("url", "endpoint", "region")},
            "access_key": credentials.get(backups.ACCESS_KEY, ""),
            "secret_key": credentials.get(backups.SECRET_KEY, ""),
            "session_token": credentials.get(backups.SESSION_TOKEN, ""),
            "authority": credentials.get(backups.AUTHORITY, ""),
        }

    async def _secret(self, name: str, namespace: str) -> dict[str, str]:
        """Return the values of a Secret that are text, without the white space around them that files bring along."""
        try:
            secret = await self._node.client.get(SECRETS, name, namespace)
        except NotFound as error:
            raise JobFailed("SecretInvalid", f"Secret {namespace}/{name} does not exist") from error
        values = {}
        for key, encoded in (secret.get("data") or {}).items():
            value = base64.b64decode(encoded)
            if b"\0" not in value and len(value) <= MAX_CREDENTIAL_BYTES:
                with suppress(UnicodeDecodeError):
                    values[key] = value.decode("utf-8-sig").strip()
        return values

    async def _options(self) -> Object:
        """Return the arguments of the job's function in `volume_copy.backups.jobs`."""
        spec, kind = self._task.spec, self._task.object["kind"]
        if kind == "RepositoryRequest":
            return {"delete": spec.get("delete") or [], "prefix": spec.get("idPrefix", "")}
        if kind == "VolumeBackup":
            return {"tags": await self._tags(), "keep": spec.get("keep") or {}, "trust_timestamps": bool(spec.get("trustTimestamps"))}
        claim = await self._node.client.get(PERSISTENT_VOLUME_CLAIMS, spec["claimName"], self._task.namespace)
        if move_of(claim) != self._task.object["metadata"]["uid"] or not annotation_of(claim, HOLD):
            raise JobFailed("ClaimExists", f"claim {spec['claimName']} is no longer held for the restore")
        return {
            "backup": spec["backupID"],
            "mode": spec.get("volumeMode", "Filesystem"),
            "is_retry": bool(self._report.get("begun")),
            "privileged": bool(spec.get("privileged")),
            "any_sector_size": bool(spec.get("allowSectorSizeChange")),
        }

    async def _tags(self) -> dict[str, str]:
        task = self._task
        volume = await self._node.client.get(PERSISTENT_VOLUMES, self._volume_name())
        capacity = size(str(volume["spec"]["capacity"]["storage"]))
        request, modes = capacity, volume["spec"]["accessModes"]
        with suppress(NotFound):  # a snapshot outlives its claim
            claim = await self._node.client.get(PERSISTENT_VOLUME_CLAIMS, task.spec["claimName"], task.namespace)
            request, modes = size(str(claim["spec"]["resources"]["requests"]["storage"])), claim["spec"]["accessModes"]
        schedule = task.spec.get("schedule") or {}
        return {
            "task": task.object["metadata"]["uid"],
            "namespace": task.namespace,
            "claim": task.spec["claimName"],
            "mode": volume["spec"].get("volumeMode", "Filesystem"),
            "access": "+".join(modes),
            "size": str(capacity),
            "request": str(request),
            "source": "snapshot" if task.side("snapshot").get("volume") else "live",
            "node": self._node.name,
            "schedule": schedule.get("name", ""),
            "schedule-uid": schedule.get("uid", ""),
        }

    def _volume_name(self) -> str:
        return str(self._task.side("snapshot").get("volume") or self._task.status.get("volume", ""))

    async def _workplace(self) -> Object:
        """Mount the volume, and return the fields of `job.Workplace`."""
        directory = self._node.volumes.pod_directory(self._pod["metadata"]["uid"])
        place: Object = {"node": self._node.name, "scratch": str(directory / "restic"), "locks": str(directory.parents[1] / "backup-locks")}
        if not self._volume_name():
            return place
        path = await self._mount()
        return place | {"volume": path, "root": await asyncio.to_thread(root_of, path)}

    async def _mount(self) -> str:
        """A cloud needs a while to attach a disk, which is no failed attempt."""
        async for _ in Attempts(MOUNT_SECONDS, Backoff(SHORT_SECONDS, 5.0)):
            try:
                return await mount(self._node, self._pod, self._volume_name())
            except (MooringsError, OSError, TimeoutError) as error:
                failure = f"{self._node.name}: {reason_of(error)}"
                await self._say({"error": failure})
        raise JobFailed("MountFailed", f"the volume could not be mounted on {failure}")

    async def _show(self, fields: Object) -> None:
        if "begun" in fields:
            return await self._say(fields)
        with suppress(*AWAY):  # the job goes on
            await self._write(fields)

    async def _say(self, fields: Object) -> None:
        """Write status.mover, and wait for the API server if it is away. Raises ApiError."""
        while True:
            with suppress(*AWAY):
                return await self._write(fields)
            await asyncio.sleep(SHORT_SECONDS)

    async def _write(self, fields: Object) -> None:
        before = self._task.side("mover")
        self._report |= {name: value[:1024] if isinstance(value, str) else value for name, value in fields.items()}
        if self._report != before:
            await self._task.write("mover", dict(self._report), ("/status/phase", RUNNING))
