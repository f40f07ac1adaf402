"""A claim with a Deployment that writes and verifies files on it."""

from __future__ import annotations

import secrets
from dataclasses import dataclass, field

from moorings_core.base.component_helpers.probe_pods import IMAGE, STAY, last_words, probe_spec
from moorings_core.base.values import quantity
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import DEPLOYMENTS, PERSISTENT_VOLUME_CLAIMS, PODS, VOLUME_ATTACHMENTS, VOLUME_SNAPSHOTS
from moorings_core.client.warning_events import last_warning
from moorings_core.clusters.lifecycle.session import Options
from moorings_core.health.check.pod_exec import output_of
from moorings_core.health.check.volumes import DATA
from moorings_core.health.check.waiting import attempts
from moorings_core.ports.findings import Failed
from moorings_core.ports.objects import Object, Resource, condition_status, is_deleting, name_of, status_of

NAMESPACE = "default"
SIZE = 4 << 30
GROWTH = 2 << 30
PREFIX = "file-"
ONLY_OFFLINE = "can't grow here while it is mounted"
"""The driver's warning on a node without CAP_SYS_RESOURCE, as in a lab inside a container"""


@dataclass(slots=True)
class DiskProbe:
    """files: those that the disk must have. All methods raise Failed or ApiError."""

    client: HttpClient
    options: Options
    name: str
    storage_class: str
    files: list[str] = field(default_factory=list)

    async def start(self, size: int = SIZE, **source: Object) -> None:
        """Create the claim and the Deployment, and wait for the pod."""
        claim = {"storageClassName": self.storage_class, "accessModes": ["ReadWriteOnce"], **_request(size), **source}
        await self._create(PERSISTENT_VOLUME_CLAIMS, claim)
        pod: Object = probe_spec(self.options.check_image or IMAGE, STAY, "") | {"restartPolicy": "Always"}
        pod["volumes"].append({"name": "data", "persistentVolumeClaim": {"claimName": self.name}})
        pod["containers"][0]["volumeMounts"].append({"name": "data", "mountPath": "/data"})
        labels = {"app": self.name}
        await self._create(DEPLOYMENTS, {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": pod}})
        await self.ready_pod()

    async def ready_pod(self, *, away_from: str = "") -> Object:
        """Return the pod once it is Ready, and not on a certain node."""
        pods: list[Object] = []
        async for _ in attempts(self.options.timeout):
            listed = await self.client.list(PODS, NAMESPACE, labels=f"app={self.name}")
            pods = [pod for pod in listed.items if not is_deleting(pod) and pod["spec"].get("nodeName") != away_from]
            for pod in pods:
                if condition_status(pod, "Ready") == "True":
                    return pod
        reasons = [await last_warning(self.client, subject) for subject in (await self._claim(), *pods)]
        raise self._timeout("has no running pod", *reasons, *map(last_words, pods))

    async def write(self) -> None:
        """Add a synced file, whose content follows from its random name."""
        name = PREFIX + secrets.token_hex(8)
        await self._run(f"TOKEN={name}; {DATA} | dd of=$TOKEN bs=65536 conv=fsync; sync .")
        self.files.append(name)

    async def verify(self) -> None:
        """Require exactly the files that were written, with their content."""
        script = f'for TOKEN in {PREFIX}*; do {DATA} | cmp -s - "$TOKEN" && echo "$TOKEN" || echo damaged; done'
        found = (await self._run(script)).split()
        if sorted(found) != sorted(self.files):
            raise Failed(f"the disk {self.name} should have {', '.join(self.files)}, but has: {', '.join(found)}")

    async def grow(self) -> bool:
        """Enlarge the claim, and wait until it and its file system have grown. Return whether that has stayed mounted."""
        before = await self._file_system_size()
        size = await self._capacity() + GROWTH
        await self.client.patch(PERSISTENT_VOLUME_CLAIMS, self.name, NAMESPACE, {"spec": _request(size)})
        is_online = True
        async for _ in attempts(self.options.timeout):
            if await self._capacity() >= size and await self._file_system_size() > before + GROWTH // 2:
                return is_online
            if is_online and ONLY_OFFLINE in await last_warning(self.client, await self._claim()):
                is_online = False
                await self._remount()
        raise self._timeout("has not grown", await last_warning(self.client, await self._claim()))

    async def copy(self) -> DiskProbe:
        """Take a snapshot, write again, and return a new disk from the snapshot."""
        copy = DiskProbe(self.client, self.options, f"{self.name}-copy", self.storage_class, list(self.files))
        size = await self._take_snapshot()
        await self.write()
        source = {"apiGroup": VOLUME_SNAPSHOTS.group, "kind": VOLUME_SNAPSHOTS.kind, "name": self.name}
        await copy.start(size, dataSource=source)
        return copy

    async def _remount(self) -> None:
        volume = (await self._claim())["spec"]["volumeName"]
        await self._scale(0)
        try:
            async for _ in attempts(self.options.timeout):
                attachments = await self.client.list(VOLUME_ATTACHMENTS)
                if all(item["spec"]["source"]["persistentVolumeName"] != volume for item in attachments.items):
                    return
            raise self._timeout("is still attached")
        finally:
            await self._scale(1)

    async def _scale(self, replicas: int) -> None:
        await self.client.patch(DEPLOYMENTS, self.name, NAMESPACE, {"spec": {"replicas": replicas}})

    async def _take_snapshot(self) -> int:
        """Return the size that a disk needs for it."""
        spec = {"volumeSnapshotClassName": f"moorings-{self.storage_class}", "source": {"persistentVolumeClaimName": self.name}}
        await self._create(VOLUME_SNAPSHOTS, spec)
        status: Object = {}
        async for _ in attempts(self.options.timeout):
            snapshot = await self.client.get(VOLUME_SNAPSHOTS, self.name, NAMESPACE)
            status = status_of(snapshot)
            if status.get("readyToUse"):
                return quantity.to_int(status["restoreSize"])
        raise self._timeout("has no usable snapshot", status.get("error", {}).get("message", ""))

    async def _claim(self) -> Object:
        return await self.client.get(PERSISTENT_VOLUME_CLAIMS, self.name, NAMESPACE)

    async def _capacity(self) -> int:
        claim = await self._claim()
        return quantity.to_int(claim["status"]["capacity"]["storage"])

    async def _file_system_size(self) -> int:
        blocks, block_size = (await self._run("stat -f -c '%b %S' .")).split()
        return int(blocks) * int(block_size)

    async def _run(self, script: str) -> str:
        pod = await self.ready_pod()
        return await output_of(self.client, NAMESPACE, name_of(pod), ["sh", "-ec", f"cd /data; {script}"], self.options.timeout)

    async def _create(self, resource: Resource, spec: Object) -> None:
        metadata = {"name": self.name, "namespace": NAMESPACE}
        await self.client.create(resource, {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata, "spec": spec})

    def _timeout(self, problem: str, *reasons: str) -> Failed:
        return Failed("; ".join([f"the disk {self.name} {problem} after {self.options.timeout:g} s", *filter(None, reasons)]))


def _request(size: int) -> Object:
    return {"resources": {"requests": {"storage": str(size)}}}
