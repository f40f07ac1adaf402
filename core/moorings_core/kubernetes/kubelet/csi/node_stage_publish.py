"""The CSI mounter: NodeStageVolume once on the node, NodePublishVolume for each pod, and both undone in reverse order.

Paths are the kubelet's, so that drivers written for it work:
    ROOT/plugins/kubernetes.io/csi/DRIVER/HASH/globalmount                  staging
    ROOT/pods/UID/volumes/kubernetes.io~csi/PV/mount                        target of a file system
    ROOT/plugins/kubernetes.io/csi/volumeDevices/publish/PV/UID             target of a block device
A file vol_data.json beside each target, written before the first RPC and removed after the last, is what a restarted agent
learns from which volumes it must still take down.
"""

import asyncio
import glob
import hashlib
import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, fields, replace
from pathlib import Path
from typing import Any
from weakref import WeakValueDictionary

from moorings_core.base import atomic_files
from moorings_core.base.backoff import Backoff
from moorings_core.base.component_helpers.volume_marks import HOLD
from moorings_core.base.log import get_logger
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.client.resources import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from moorings_core.kernel import mounts, remote_mounts
from moorings_core.kubernetes.kubelet.token_manager import SECONDS, TokenManager
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key, Object, annotation_of, name_of, namespace_of, uid_of
from moorings_core.ports.storage import DEAD_VOLUME

from . import pending_unstage, secrets
from .capability import capability_of, volume_capability
from .client import CsiError
from .csi_driver_lister import CsiDriverLister
from .driver_registration import Driver, PluginWatcher
from .errors import AttachLimitExceeded, VolumeHeld, VolumeNotReady
from .node_attachments import NodeAttachments
from .pending_unstage import Left
from .published_volume import PublishedVolume

log = get_logger(__name__)
DRIVER_TIMEOUT = 30.0
# Seconds between two tries to unstage what a driver would not
UNSTAGE_FIRST = 1.0
UNSTAGE_MOST = 60.0

DATA_FILE = "vol_data.json"
PREFIX = "csi.storage.k8s.io/"
ACCOUNT_TOKENS = f"{PREFIX}serviceAccount.tokens"


class CsiMounter:
    """Stages and publishes the volumes of this node's pods.

    on_mounted gets the key of every claim whose volume has been mounted: an expansion may have waited for that.
    """

    def __init__(self, client: Client, plugins: PluginWatcher, csi_drivers: CsiDriverLister, root: Path, node: str) -> None:
        self._client, self._plugins, self._csi_drivers, self._root = client, plugins, csi_drivers, root
        self._attachments, self._tokens = NodeAttachments(client, node), TokenManager(client)
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        self._unreadable: set[Path] = set()
        self._left = asyncio.Event()
        self.met_dead_volume = asyncio.Event()
        self.on_mounted: list[Callable[[Key], None]] = []

    async def claimed(self, pod: Object, claim_name: str) -> Object:
        """Return the PersistentVolume of a claim that a pod may mount, of whatever kind. Raises VolumeNotReady, ApiError."""
        namespace = namespace_of(pod)
        claim = await self._client.get(PERSISTENT_VOLUME_CLAIMS, claim_name, namespace)
        if claim.get("status", {}).get("phase") != "Bound":
            raise VolumeNotReady(f"persistentvolumeclaim {claim_name!r} is not bound")
        if annotation_of(claim, HOLD):
            raise VolumeHeld(f"persistentvolumeclaim {claim_name!r} is being moved to another volume, or restored from a backup")
        volume = await self._client.get(PERSISTENT_VOLUMES, claim["spec"]["volumeName"])
        if volume["spec"].get("claimRef", {}).get("uid") != uid_of(claim):
            raise VolumeNotReady(f"persistentvolume {name_of(volume)!r} belongs to another claim")
        return volume

    async def setup(self, pod: Object, volume: Object, *, read_only: bool, again: bool = False) -> PublishedVolume:
        """Stage and publish a CSI volume for a pod and return its path; again: only NodePublishVolume is repeated.

        Raises CsiError, TimeoutError, OSError, VolumeNotReady, ApiError.
        """
        spec, source = volume["spec"], volume["spec"]["csi"]
        block = spec.get("volumeMode") == "Block"
        published = self._paths(source["driver"], source["volumeHandle"], name_of(volume), pod, block)
        if list(spec["accessModes"]) == ["ReadWriteOncePod"]:
            self._refuse_second(published)
        declared = self._csi_drivers.spec(published.driver)
        attached = declared.get("attachRequired", True)
        if attached:
            published = replace(published, attached=True)
        async with self._locks.setdefault(published.staging, asyncio.Lock()):
            driver = await self._plugins.wait_for(published.driver, DRIVER_TIMEOUT)
            before = await asyncio.to_thread(self._recalled, _data_file(published))
            await asyncio.to_thread(_remember, published)
            common: dict[str, Any] = {
                "volume_id": published.handle,
                "volume_capability": capability_of(volume, driver, mount_group(pod, driver)),
                "volume_context": dict(source.get("volumeAttributes") or {}),
            }
            if attached or (before is not None and before.attached):
                await self._attachments.use(self._known)
            if attached:
                common["publish_context"] = await self._attached(published, declared)
            if not again:
                await self._stage(driver, published, common, source, is_new=before is None or before.refused)
            common["volume_context"] |= pod_info_context(pod, declared, inline=False)
            confided = await secrets.read(self._client, secrets.key(source.get("nodePublishSecretRef")))
            if not block:
                tokens = await self._account_tokens(pod, declared)
                (confided if declared.get("serviceAccountTokenInSecrets") else common["volume_context"]).update(tokens)
            await driver.client.call(
                "NodePublishVolume",
                staging_target_path=published.staging if driver.stages else "",
                target_path=published.target,
                readonly=read_only or bool(source.get("readOnly")),
                secrets=confided,
                **common,
            )
            published = await asyncio.to_thread(_settled, published)
        self.tell_mounted(volume)
        return published

    def tell_mounted(self, volume: Object) -> None:
        """Tell all who wait for it that a PersistentVolume, of whatever kind, has been mounted."""
        reference = volume["spec"].get("claimRef") or {}
        for call in self.on_mounted:
            call(Key(reference.get("namespace", ""), reference.get("name", "")))

    def wants_republishing(self, driver: str = "") -> bool:
        """Whether a driver, or any, has asked for its volumes to be published again and again."""
        declared = [driver] if driver else [name.name for name in self._csi_drivers.items]
        return any(self._csi_drivers.spec(name).get("requiresRepublish") for name in declared)

    def leaves_group_to_node(self, volume: Object) -> bool:
        """Whether the files of a volume are given to the pod's fsGroup by the agent: not where the driver does it or forbids it."""
        spec, source = volume["spec"], volume["spec"]["csi"]
        driver = self._plugins.drivers.get(source["driver"])
        if driver is not None and "VOLUME_MOUNT_GROUP" in driver.on_node:
            return False
        policy = self._csi_drivers.spec(source["driver"]).get("fsGroupPolicy", "ReadWriteOnceWithFSType")
        if policy == "ReadWriteOnceWithFSType":
            return bool(source.get("fsType")) and "ReadWriteOnce" in spec["accessModes"]
        return bool(policy == "File")

    async def setup_inline(self, pod: Object, name: str, source: Object) -> PublishedVolume:
        """Make the volume that a pod's spec describes and return where it is. Raises CsiError, TimeoutError, OSError."""
        handle = "csi-" + hashlib.sha256(f"{uid_of(pod)}{name}".encode()).hexdigest()
        published = replace(self._paths(source["driver"], handle, name, pod, False), inline=True)
        declared = self._csi_drivers.spec(published.driver)
        if declared and "Ephemeral" not in (declared.get("volumeLifecycleModes") or ["Persistent"]):
            raise VolumeNotReady(f"the CSIDriver {published.driver!r} does not declare volumeLifecycleMode Ephemeral")
        async with self._locks.setdefault(published.staging, asyncio.Lock()):
            driver = await self._plugins.wait_for(published.driver, DRIVER_TIMEOUT)
            await asyncio.to_thread(_remember, published)
            capability = volume_capability(
                ["ReadWriteOnce"], block=False, fs_type=source.get("fsType") or "", group=mount_group(pod, driver)
            )
            secret = source.get("nodePublishSecretRef")
            reference = {"namespace": namespace_of(pod), "name": secret["name"]} if secret else None
            confided, context = await secrets.read(self._client, secrets.key(reference)), dict(source.get("volumeAttributes") or {})
            tokens = await self._account_tokens(pod, declared)
            (confided if declared.get("serviceAccountTokenInSecrets") else context).update(tokens)
            await driver.client.call(
                "NodePublishVolume",
                volume_id=handle,
                volume_capability=capability,
                volume_context=context | pod_info_context(pod, declared, inline=True),
                target_path=published.target,
                readonly=bool(source.get("readOnly")),
                secrets=confided,
            )
            return await asyncio.to_thread(_settled, published)

    async def expand(
        self, published: PublishedVolume, driver: Driver, capability: csi.VolumeCapability, size: int, confided: Mapping[str, str]
    ) -> None:
        """Let the file system of a mounted volume fill what the driver has made of it. Raises CsiError."""
        async with self._locks.setdefault(published.staging, asyncio.Lock()):
            await driver.client.call(
                "NodeExpandVolume",
                volume_id=published.handle,
                volume_path=published.target,
                staging_target_path=published.staging if driver.stages else "",
                capacity_range=csi.CapacityRange(required_bytes=size),
                volume_capability=capability,
                secrets=confided,
            )

    async def stats(self, published: PublishedVolume) -> csi.NodeGetVolumeStatsResponse | None:
        """Return how full a volume is and whether it is well; None where the driver does not tell. Raises CsiError."""
        driver = self._plugins.drivers.get(published.driver)
        if driver is None or "GET_VOLUME_STATS" not in driver.on_node:
            return None
        staging = published.staging if driver.stages else ""
        answer: csi.NodeGetVolumeStatsResponse = await driver.client.call(
            "NodeGetVolumeStats", volume_id=published.handle, volume_path=published.target, staging_target_path=staging
        )
        return answer

    async def teardown(self, published: PublishedVolume) -> None:
        """Undo setup; what was never done, or undone before, is no error."""
        async with self._locks.setdefault(published.staging, asyncio.Lock()):
            if not published.refused:
                await self._undo(published)
            await asyncio.to_thread(_forget, published)
            self._tokens.forget(published.pod_uid)
            if published.attached:
                await self._attachments.use(self._known)

    async def _undo(self, published: PublishedVolume) -> None:
        driver = await self._plugins.wait_for(published.driver, DRIVER_TIMEOUT)
        await driver.client.call("NodeUnpublishVolume", volume_id=published.handle, target_path=published.target)
        others = [p for p in self.published() if p.staging == published.staging and p.target != published.target and not p.refused]
        if driver.stages and not others and not published.inline:
            left = Left(published.driver, published.handle, published.staging, published.attached)
            try:
                await self._unstage(driver, left)
            except CsiError as error:
                log.warning("volume stays staged for now", volume=published.pv, error=str(error))
                await asyncio.to_thread(pending_unstage.note, left)
                self._left.set()

    async def _unstage(self, driver: Driver, left: Left) -> None:
        await driver.client.call("NodeUnstageVolume", volume_id=left.handle, staging_target_path=left.staging)
        await asyncio.to_thread(pending_unstage.forget, left.staging)
        await asyncio.to_thread(_remove_empty, Path(left.staging))

    async def run(self) -> None:
        """Unstage what drivers would not when its last pod ended, until cancelled."""
        delay = UNSTAGE_FIRST
        while True:
            self._left.clear()
            for left in await asyncio.to_thread(pending_unstage.all_below, self._root):
                await self._unstage_left(left)
                self._left.set()
            if not self._left.is_set():
                delay = UNSTAGE_FIRST
                await self._left.wait()
            await asyncio.sleep(delay)
            delay = Backoff(UNSTAGE_FIRST, UNSTAGE_MOST).after(delay)

    async def _unstage_left(self, left: Left) -> None:
        """Try once more; a volume that a pod has, or is getting, is that pod's to unstage."""
        async with self._locks.setdefault(left.staging, asyncio.Lock()):
            driver = self._plugins.drivers.get(left.driver)
            if driver is None or any(p.staging == left.staging and not p.refused for p in self.published()):
                return
            try:
                await self._unstage(driver, left)
                if left.attached:
                    await self._attachments.use(self._known)
            except (CsiError, ApiError, OSError) as error:
                log.warning("volume stays staged", volume=left.handle, error=str(error))

    def mounted(self) -> list[PublishedVolume]:
        """Return the volumes whose driver has done its part, as the mount table says. Blocks: run it in a thread."""
        present = {mount.path for mount in mounts.mount_table()}
        return [p for p in self.published() if p.bare or remote_mounts.table_path(p.target) in present]

    def published(self) -> Iterator[PublishedVolume]:
        """Yield every volume that a pod on this node has or that was left half set up, from disk."""
        patterns = ("pods/*/volumes/kubernetes.io~csi/*", "plugins/kubernetes.io/csi/volumeDevices/publish/*/*.data")
        for pattern in patterns:
            for directory in glob.iglob(pattern, root_dir=self._root):  # unlike Path.glob it lets directories go meanwhile
                published = self._recalled(self._root / directory / DATA_FILE)
                if published is not None:
                    yield published

    def _recalled(self, file: Path) -> PublishedVolume | None:
        """Return what a file says, without fields that only later releases know; None where there is none, or none that can be read."""
        try:
            content = json.loads(file.read_bytes())
            found = PublishedVolume(**{name: value for name, value in content.items() if name in FIELDS})
        except FileNotFoundError:
            return None
        except (ValueError, TypeError, AttributeError) as error:
            if file not in self._unreadable:
                log.error("reading vol_data.json failed: volume unknown", file=str(file), error=str(error))
            self._unreadable.add(file)
            return None
        self._unreadable.discard(file)
        return found

    def _known(self) -> tuple[Sequence[PublishedVolume | Left], bool]:
        """Return the volumes that this node has, and whether that is all of them. Blocks: run it in a thread."""
        present: list[PublishedVolume | Left] = [*self.published(), *pending_unstage.all_below(self._root)]
        self._unreadable = {file for file in self._unreadable if file.exists()}
        return present, not self._unreadable

    async def _attached(self, published: PublishedVolume, declared: Object) -> dict[str, str]:
        """Wait until a volume is attached, as `Attachments.wait`; a full node counts only for drivers whose limit is followed."""
        try:
            return await self._attachments.wait(published.driver, published.handle)
        except AttachLimitExceeded as error:
            if not declared.get("nodeAllocatableUpdatePeriodSeconds"):
                raise VolumeNotReady(str(error)) from error
            await self._plugins.refresh_limit(published.driver)
            raise

    async def _stage(self, driver: Driver, published: PublishedVolume, common: dict[str, Any], source: Object, *, is_new: bool) -> None:
        """Stage a volume; is_new: nothing was done for this pod before, so that a refusal leaves nothing.

        Raises CsiError, ApiError, OSError.
        """
        if not driver.stages:
            return
        with suppress(FileExistsError):  # exist_ok would stat a staged mount, whose server may not answer
            Path(published.staging).mkdir(parents=True, mode=0o750)
        confided = await secrets.read(self._client, secrets.key(source.get("nodeStageSecretRef")))
        try:
            await driver.client.call("NodeStageVolume", staging_target_path=published.staging, secrets=confided, **common)
        except CsiError as error:
            if error.message.startswith(DEAD_VOLUME):
                self.met_dead_volume.set()
            if is_new and error.over:
                await asyncio.to_thread(_remember, replace(published, refused=True))
            raise
        await asyncio.to_thread(pending_unstage.forget, published.staging)

    async def _account_tokens(self, pod: Object, declared: Object) -> dict[str, str]:
        """Return the tokens of the pod's account that a driver has asked for in its CSIDriver. Raises ApiError."""
        wanted = declared.get("tokenRequests") or ()
        if not wanted:
            return {}
        found = {}
        for request in wanted:
            audience = request.get("audience", "")
            token = await self._tokens.get(pod, audience, request.get("expirationSeconds") or SECONDS)
            found[audience] = {"token": token.text, "expirationTimestamp": token.expires}
        return {ACCOUNT_TOKENS: json.dumps(found, separators=(",", ":"))}

    def _refuse_second(self, published: PublishedVolume) -> None:
        others = {p.pod_uid for p in self.published() if p.staging == published.staging} - {published.pod_uid}
        if others:
            raise VolumeNotReady(f"volume uses the ReadWriteOncePod access mode and is already in use by another pod: {published.pv}")

    def _paths(self, driver: str, handle: str, pv: str, pod: Object, block: bool) -> PublishedVolume:
        uid, place = uid_of(pod), self._root / "plugins/kubernetes.io/csi"
        staging = place / driver / hashlib.sha256(handle.encode()).hexdigest() / "globalmount"
        if block:
            target = place / "volumeDevices/publish" / pv / uid
        else:
            target = self._root / "pods" / uid / "volumes/kubernetes.io~csi" / pv / "mount"
        return PublishedVolume(driver, handle, pv, uid, block, str(target), str(staging))


FIELDS = frozenset(field.name for field in fields(PublishedVolume))


def mount_group(pod: Object, driver: Driver) -> str:
    """Return the group that the driver itself is to give a file system to, or ""."""
    group = (pod["spec"].get("securityContext") or {}).get("fsGroup")
    return str(group) if group is not None and "VOLUME_MOUNT_GROUP" in driver.on_node else ""


def pod_info_context(pod: Object, declared: Object, *, inline: bool) -> dict[str, str]:
    """Return the volume context about the pod, for drivers with podInfoOnMount."""
    pod_info = {f"{PREFIX}ephemeral": str(inline).lower()} if inline or declared.get("podInfoOnMount") else {}
    if declared.get("podInfoOnMount"):
        metadata = pod["metadata"]
        pod_info |= {f"{PREFIX}pod.name": metadata["name"], f"{PREFIX}pod.namespace": metadata["namespace"]}
        pod_info |= {f"{PREFIX}pod.uid": metadata["uid"], f"{PREFIX}serviceAccount.name": pod["spec"].get("serviceAccountName", "default")}
    return pod_info


def _data_file(published: PublishedVolume) -> Path:
    target = Path(published.target)
    return (target.with_name(f"{target.name}.data") if published.block else target.parent) / DATA_FILE


def _remember(published: PublishedVolume) -> None:
    file = _data_file(published)
    file.parent.mkdir(parents=True, exist_ok=True, mode=0o750)
    atomic_files.write(file, json.dumps(asdict(published)).encode())


def _settled(published: PublishedVolume) -> PublishedVolume:
    """Return what is known of a volume now that its driver has published it, and remember it."""
    if mounts.is_mount_point(published.target):
        return published
    bare = replace(published, bare=True)
    _remember(bare)
    return bare


def _remove_empty(staging: Path) -> None:
    """Remove what was made for staging, as far as the driver has left nothing in it."""
    for directory in (staging, staging.parent):
        try:
            directory.rmdir()
        except FileNotFoundError:
            continue  # the driver was first
        except OSError as error:
            log.warning("staging directory stays", path=str(directory), error=str(error))
            return


def _forget(published: PublishedVolume) -> None:
    file = _data_file(published)
    file.unlink(missing_ok=True)
    if file.parent.exists():
        file.parent.rmdir()
