"""What the copier is told about a backup task: its repository, and the options of its job."""

import base64
from contextlib import suppress

from moorings_core.base.component_helpers import volume_marks
from moorings_core.base.component_helpers.volume_marks import HOLD, move_of
from moorings_core.base.component_helpers.volume_matching import size
from moorings_core.base.limits import MAX_BACKUP_PASSWORD_BYTES
from moorings_core.client.resources import BACKUP_REPOSITORIES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, SECRETS
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, annotation_of, status_of, uid_of
from moorings_core.volumes import volume_backups as backups
from moorings_core.volumes.copier.backups.job import JobFailed

from .node import MoverNode
from .watched_move import WatchedMove

MAX_CREDENTIAL_BYTES = 64 * 1024


class Orders:
    """Reads the objects of a task. Methods raise JobFailed, ApiError."""

    def __init__(self, node: MoverNode, task: WatchedMove) -> None:
        self._node = node
        self._task = task

    async def repository(self) -> Object:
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
        fields = {
            "uid": uid_of(repository),
            "id": status_of(repository).get("id", ""),
            "password": password,
            **{field: spec.get(field, "") for field in ("url", "endpoint", "region")},
            "access_key": credentials.get(backups.ACCESS_KEY, ""),
            "secret_key": credentials.get(backups.SECRET_KEY, ""),
            "session_token": credentials.get(backups.SESSION_TOKEN, ""),
            "authority": credentials.get(backups.AUTHORITY, ""),
        }
        return fields | _relay_fields(spec["url"], credentials) if backups.is_relayed(repository) else fields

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

    async def options(self) -> Object:
        """Return the arguments of the job's function in `volumes.copier.backups.jobs`."""
        spec, kind = self._task.spec, self._task.object["kind"]
        if kind == "RepositoryRequest":
            return {"delete": spec.get("delete") or [], "prefix": spec.get("idPrefix", ""), "verify_percent": spec.get("verifyPercent")}
        return await (self._of_backup() if kind == "VolumeBackup" else self._of_restore())

    async def _of_backup(self) -> Object:
        spec, order = self._task.spec, self._task.side("order")
        return {
            "tags": await self._tags(),
            "keep": spec.get("keep") or {},
            "trust_timestamps": bool(spec.get("trustTimestamps")),
            "checks": order.get("checks", True) and not self._task.side("mover").get("checked"),
            "drafts": bool(order.get("drafts")),
            "sample_percent": spec.get("samplePercent", 0),
        }

    async def _of_restore(self) -> Object:
        spec = self._task.spec
        claim = await self._node.client.get(PERSISTENT_VOLUME_CLAIMS, spec["claimName"], self._task.namespace)
        if uid_of(self._task.object) not in (move_of(claim), volume_marks.filler_of(claim)) or not annotation_of(claim, HOLD):
            raise JobFailed("ClaimExists", f"claim {spec['claimName']} is no longer held for the restore")
        has_partial_data = annotation_of(claim, backups.PARTIAL_DATA) == self.volume_name()
        return {
            "backup": spec["backupID"],
            "mode": spec.get("volumeMode", "Filesystem"),
            "is_retry": has_partial_data or bool(self._task.side("mover").get("begun")),
            "paths": spec.get("paths") or [],
            "salvage": bool(spec.get("salvage")),
            "privileged": bool(spec.get("privileged")),
            "any_sector_size": bool(spec.get("allowSectorSizeChange")),
        }

    async def _tags(self) -> dict[str, str]:
        task = self._task
        volume = await self._node.client.get(PERSISTENT_VOLUMES, self.volume_name())
        capacity = size(str(volume["spec"]["capacity"]["storage"]))
        request, modes = capacity, volume["spec"]["accessModes"]
        with suppress(NotFound):  # a snapshot outlives its claim
            claim = await self._node.client.get(PERSISTENT_VOLUME_CLAIMS, task.spec["claimName"], task.namespace)
            request, modes = size(str(claim["spec"]["resources"]["requests"]["storage"])), claim["spec"]["accessModes"]
        schedule = task.spec.get("schedule") or {}
        backup_set = task.spec.get("set") or {}
        origin, order = task.side("origin"), task.side("order")
        tags = {
            "task": uid_of(task.object),
            "namespace": task.namespace,
            "claim": task.spec["claimName"],
            "mode": volume["spec"].get("volumeMode", "Filesystem"),
            "access": "+".join(modes),
            "size": str(capacity),
            "request": str(request),
            "source": "snapshot" if task.side("snapshot").get("volume") else order.get("source", "live"),
            "node": self._node.name,
            "schedule": schedule.get("name", ""),
            "schedule-uid": schedule.get("uid", ""),
            "claim-uid": task.status.get("claimUID", ""),
            "volume-uid": origin.get("volumeUID", ""),
            "class": origin.get("storageClass", ""),
            "encrypted": "true" if origin.get("encrypted") else "",
            "seal": order.get("seal", ""),
            "set": backup_set.get("id", ""),
            "set-size": str(backup_set.get("size", "")),
            "whole-namespace": "true" if backup_set.get("wholeNamespace") else "",
        }
        return {name: value for name, value in tags.items() if value}

    def volume_name(self) -> str:
        """Return the PersistentVolume that the job reads or writes, or ""."""
        return str(self._task.side("snapshot").get("volume") or self._task.status.get("volume", ""))


def _relay_fields(url: str, credentials: dict[str, str]) -> Object:
    if credentials.get(backups.RELAYED_URL) != url:
        raise JobFailed("AccessDenied", f"the servers' identity is used only for the repository of server.clusterBackups, not for {url}")
    return {"is_relayed": True, "endpoint": credentials[backups.RELAY_ADDRESS], "secret_key": credentials[backups.RELAY_TOKEN]}
