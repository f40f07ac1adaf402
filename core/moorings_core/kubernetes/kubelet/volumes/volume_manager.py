"""Volume manager: sets up all volumes of a pod before its containers, refreshes them, and tears them down afterwards.

What is on disk is the truth: starting again is setting up again. A directory that is a mount point is never removed recursively.
"""

import asyncio
import os
import time
from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from moorings_core.kernel import mounts
from moorings_core.kubernetes.kubelet import deep_directories, directories
from moorings_core.kubernetes.kubelet.containers import containers_of
from moorings_core.kubernetes.kubelet.csi.capability import mount_options_of
from moorings_core.kubernetes.kubelet.csi.node_stage_publish import CsiMounter
from moorings_core.kubernetes.kubelet.environment import expand
from moorings_core.kubernetes.kubelet.unsupported_features import is_recursive
from moorings_core.ports.objects import Object, name_of, uid_of
from moorings_core.ports.runtime import CniDirectories, MountSpec

from . import atomic_writer, empty_dirs, fs_group, host_paths, local_volumes, mount_points, nfs, subpaths
from .atomic_writer import Payload
from .errors import VolumeError
from .image_volumes import ImageVolumes, holds_image
from .projected_volumes import volume_files
from .referenced_objects import Snapshot

LIVE = ("configMap", "secret", "downwardAPI", "projected")
BY_DRIVER = ("persistentVolumeClaim", "ephemeral", "csi")
OF_EVERY_VOLUME = {
    "accessModes", "capacity", "claimRef", "mountOptions", "nodeAffinity", "persistentVolumeReclaimPolicy", "storageClassName",
    "volumeAttributesClassName", "volumeMode",
}  # fmt: skip
"""Fields of a PersistentVolume's spec beside the one that bears the name of its type"""
NOT_MOUNTED = "nodes of this cluster don't mount: use a CSI driver for it"
MEMORY_BACKED = ("secret", "projected")
LOOK_SECONDS = 60.0
"""How long the files of a live volume are taken to be as they were written."""
PLUGINS = {
    "emptyDir": "kubernetes.io~empty-dir",
    "configMap": "kubernetes.io~configmap",
    "secret": "kubernetes.io~secret",
    "downwardAPI": "kubernetes.io~downward-api",
    "projected": "kubernetes.io~projected",
    "local": local_volumes.PLUGIN,
    "nfs": "kubernetes.io~nfs",
}


class VolumeManager:
    """The volumes of this node's pods."""

    def __init__(self, root: Path, csi: CsiMounter, images: ImageVolumes, private_cni: CniDirectories | None = None) -> None:
        """private_cni: the CNI directories of a node that shares /etc and /opt with others."""
        self._private_cni = private_cni
        self._root, self._csi, self._images = root, csi, images
        self._shown: dict[str, dict[str, tuple[int, float]]] = defaultdict(dict)
        self._given: dict[str, set[str]] = defaultdict(set)

    def pod_directory(self, uid: str) -> Path:
        """Return the directory of everything that belongs to a pod. Raises VolumeError: a uid may come from any sandbox's label."""
        if uid in ("", ".", "..") or "/" in uid:
            raise VolumeError(f"{uid!r} is not the uid of a pod")
        return self._root / "pods" / uid

    async def setup(self, pod: Object, snapshot: Snapshot, allocatable: Mapping[str, str]) -> dict[str, str]:
        """Make the volumes that containers use; return their paths by name. Raises VolumeError, MissingSource, CsiError, ApiError."""
        await asyncio.to_thread(directories.make, self.pod_directory(uid_of(pod)))
        return {volume["name"]: await self._one(volume, pod, snapshot, allocatable) for volume in _used(pod)}

    async def refresh(self, pod: Object, snapshot: Snapshot, allocatable: Mapping[str, str]) -> None:
        """Write the live volumes again where what they show has changed."""
        for volume in _used(pod):
            kind = _kind(volume)
            if kind in LIVE:
                files = _files(volume, pod, snapshot, allocatable)
                known, at = self._shown[uid_of(pod)].get(volume["name"], (0, 0.0))
                if known != _mark(files) or time.monotonic() - at > LOOK_SECONDS:
                    await asyncio.to_thread(self._live, kind, volume, pod, files)
        if self.is_republished(pod):
            await self._republish(pod)

    def is_republished(self, pod: Object) -> bool:
        """Whether a driver may want volumes of the pod to be published again and again."""
        return self._csi.wants_republishing() and any(_kind(v) in BY_DRIVER for v in _used(pod))

    async def teardown(self, uid: str) -> None:
        """Undo everything of a pod. Raises as `unmount`."""
        await self._undo(uid, self.pod_directory(uid))

    async def unmount(self, uid: str) -> None:
        """Undo the volumes of a pod; its other files stay. Raises OSError, VolumeError where something is still mounted and in use."""
        await self._undo(uid, self.pod_directory(uid) / "volumes")

    async def _undo(self, uid: str, directory: Path) -> None:
        await nfs.release(self.pod_directory(uid))
        await self.release_subpaths(uid)
        for published in [p for p in self._csi.published() if p.pod_uid == uid]:
            await self._csi.teardown(published)
        await self._images.teardown(self.pod_directory(uid))
        self._shown.pop(uid, None)
        self._given.pop(uid, None)
        await asyncio.to_thread(self._remove, directory)

    async def release_subpaths(self, uid: str) -> None:
        """Undo the subPath mounts of a pod none of whose containers runs. Raises OSError."""
        await asyncio.to_thread(subpaths.release, self.pod_directory(uid))

    async def mount(self, volume: Object, pod: Object) -> str:
        """Return where a PersistentVolume is for a pod without containers; the owners of its files stay. Raises as `setup`."""
        await asyncio.to_thread(directories.make, self.pod_directory(uid_of(pod)))
        return await self._persistent(volume, {**pod, "spec": {**pod["spec"], "securityContext": {}}}, read_only=False)

    def leftovers(self) -> list[str]:
        """Return the uids of all pods that have a directory."""
        directory = self._root / "pods"
        return [p.name for p in directory.iterdir()] if directory.exists() else []

    async def _one(self, volume: Object, pod: Object, snapshot: Snapshot, allocatable: Mapping[str, str]) -> str:
        kind = _kind(volume)
        if kind in LIVE:
            return await asyncio.to_thread(self._live, kind, volume, pod, _files(volume, pod, snapshot, allocatable))
        if kind == "emptyDir":
            return await asyncio.to_thread(self._empty, volume, pod, allocatable)
        if kind == "hostPath":
            return await asyncio.to_thread(host_paths.prepare, host_paths.redirected(volume["hostPath"], self._private_cni))
        if kind in ("persistentVolumeClaim", "ephemeral"):
            read_only = bool((volume.get("persistentVolumeClaim") or {}).get("readOnly"))
            made = await self._csi.claimed(pod, _claim_name(pod, volume))
            _check_mode(pod, volume["name"], made["spec"].get("volumeMode") or "Filesystem")
            return await self._persistent(made, pod, read_only=read_only)
        if kind == "csi":
            published = await self._csi.setup_inline(pod, volume["name"], volume["csi"])
            return published.target
        if kind == "image":
            return await self._images.setup(pod, volume, self.pod_directory(uid_of(pod)))
        if kind == "nfs":
            return await nfs.mount(volume["nfs"], self._path(pod, "nfs", volume["name"]), (), read_only=False)
        raise VolumeError(f"volume {volume['name']!r} is of type {kind}, which {NOT_MOUNTED}")

    async def _persistent(self, volume: Object, pod: Object, *, read_only: bool) -> str:
        """Return where a PersistentVolume is: a driver's, or a path of this node that an administrator wrote down."""
        spec = volume["spec"]
        if "csi" in spec:
            published = await self._csi.setup(pod, volume, read_only=read_only)
            writable = not (read_only or spec["csi"].get("readOnly") or published.block)
            if writable and self._csi.leaves_group_to_node(volume):
                await self._give_to_group(pod, published.target, volume)
            return published.target
        name = name_of(volume)
        if unfit := next((kind for kind in ("hostPath", "nfs") if kind in spec and spec.get("volumeMode") == "Block"), ""):
            raise VolumeError(f"persistentvolume {name!r}: type {unfit} does not support volumeMode Block")
        if "hostPath" in spec:
            return await asyncio.to_thread(host_paths.prepare, spec["hostPath"])
        if "local" in spec:
            try:
                path = str(await asyncio.to_thread(local_volumes.prepare, volume, self._path(pod, "local", name)))
            except local_volumes.LocalVolumeError as error:
                raise VolumeError(f"persistentvolume {name!r}: {error}") from error
            if not read_only and spec.get("volumeMode") != "Block":
                await self._give_to_group(pod, path, volume)
            self._csi.tell_mounted(volume)
            return path
        if "nfs" in spec:
            return await nfs.mount(spec["nfs"], self._path(pod, "nfs", name), mount_options_of(volume), read_only=read_only)
        kind = next((field for field in spec if field not in OF_EVERY_VOLUME), "unknown")
        raise VolumeError(f"persistentvolume {name!r} is of type {kind}, which {NOT_MOUNTED}")

    async def _give_to_group(self, pod: Object, target: str, volume: Object) -> None:
        """Let the pod's group have a claim's files, once: not at each start of a container, nor after a move. There may be millions."""
        done, claim = self._given[uid_of(pod)], (volume["spec"].get("claimRef") or {}).get("uid", target)
        if claim not in done and not any(target in given for given in self._given.values()):  # a shared path has the first pod's group
            policy = (pod["spec"].get("securityContext") or {}).get("fsGroupChangePolicy") or "Always"
            await asyncio.to_thread(fs_group.give, Path(target), _fs_group(pod), policy)
        done.update((target, claim))

    async def _republish(self, pod: Object) -> None:
        """Call NodePublishVolume again for drivers with requiresRepublish: tokens expire, secrets change. Raises as setup."""
        for volume in _used(pod):
            kind = _kind(volume)
            if kind == "csi" and self._csi.wants_republishing(volume["csi"]["driver"]):
                await self._csi.setup_inline(pod, volume["name"], volume["csi"])
            elif kind in BY_DRIVER and kind != "csi":
                made = await self._csi.claimed(pod, _claim_name(pod, volume))
                if "csi" in made["spec"] and self._csi.wants_republishing(made["spec"]["csi"]["driver"]):
                    read_only = bool((volume.get("persistentVolumeClaim") or {}).get("readOnly"))
                    await self._csi.setup(pod, made, read_only=read_only, again=True)

    def _path(self, pod: Object, kind: str, name: str) -> Path:
        return self.pod_directory(uid_of(pod)) / "volumes" / PLUGINS[kind] / name

    def _live(self, kind: str, volume: Object, pod: Object, files: Payload) -> str:
        path = self._path(pod, kind, volume["name"])
        path.mkdir(parents=True, exist_ok=True)
        if kind in MEMORY_BACKED and not mounts.is_mount_point(path):
            mounts.mount("tmpfs", path, "tmpfs", ["mode=0755"])
        atomic_writer.write(path, files, _fs_group(pod))
        self._shown[uid_of(pod)][volume["name"]] = (_mark(files), time.monotonic())
        return str(path)

    def _empty(self, volume: Object, pod: Object, allocatable: Mapping[str, str]) -> str:
        path, options = self._path(pod, "emptyDir", volume["name"]), volume["emptyDir"] or {}
        if options.get("medium") == "Memory":
            empty_dirs.mount(path, _fs_group(pod), empty_dirs.memory_size(pod, options, allocatable))
        else:
            empty_dirs.make(path, _fs_group(pod))
        return str(path)

    def _remove(self, directory: Path) -> None:
        if not directory.exists():
            return
        real = os.path.realpath(directory)
        for path in sorted((m.path for m in mounts.mount_table() if m.path.startswith(f"{real}/")), reverse=True):
            mounts.unmount_all(path)
        if any(f"{m.path}/".startswith(f"{real}/") for m in mounts.mount_table()):
            raise VolumeError(f"something is still mounted below {directory}")
        deep_directories.remove(directory)


def container_mounts(
    container: Object,
    paths: Mapping[str, str],
    variables: Mapping[str, str],
    pod_directory: Path | None = None,
    *,
    recursive: bool = False,
    read_only: Collection[str] = (),
    beside: Sequence[MountSpec] = (),
) -> tuple[list[MountSpec], list[tuple[str, str]]]:
    """Return a container's mounts and block devices. Raises VolumeError, MissingSource, NotSupported, OSError.

    recursive: whether the runtime can have all that is below a mount read-only, too; read_only: the volumes that no container writes;
    beside: what else is mounted in the container.

    With a pod's directory, parts of volumes are bound below it, where no pod can exchange them. Blocks: run it in a thread.
    """
    found, own = [], []
    for number, mount in enumerate(container.get("volumeMounts") or ()):
        source = paths[mount["name"]]
        sub = mount.get("subPath") or expand(mount.get("subPathExpr", ""), variables)
        if sub:
            target = None if pod_directory is None else pod_directory / subpaths.DIRECTORY / container["name"] / str(number)
            try:
                source = _sub_path(Path(source), sub, target)
            except (subpaths.SubPathError, OSError) as error:
                where = f'volumeMount "{mount["name"]}" of container "{container["name"]}"'
                raise VolumeError(f"failed to prepare subPath for {where}: {error}") from error
        still = bool(mount.get("readOnly")) or mount["name"] in read_only or holds_image(paths[mount["name"]])
        still = still or host_paths.is_read_only_in_lab(paths[mount["name"]])
        below = is_recursive(mount, supported=recursive)
        found.append(MountSpec(source, mount["mountPath"], still, mount.get("mountPropagation", ""), below))
        if _is_written_by_agent(paths[mount["name"]]) and Path(source).is_dir():
            own.append(found[-1])
    mount_points.make([*found, *beside, *mount_points.BY_RUNTIME], own)
    devices = [(paths[d["name"]], d["devicePath"]) for d in container.get("volumeDevices") or ()]
    return found, devices


def read_only_volumes(pod: Object) -> set[str]:
    """Return the names of the volumes that a pod's containers can only read. Source: GetAttributes of upstream's volume plugins."""
    return {
        v["name"]
        for v in pod["spec"].get("volumes") or ()
        if _kind(v) in LIVE or any((v.get(k) or {}).get("readOnly") for k in (*BY_DRIVER, "nfs"))
    }


def _is_written_by_agent(path: str) -> bool:
    return any(PLUGINS[kind] in Path(path).parts for kind in LIVE)


def _sub_path(root: Path, sub: str, target: Path | None) -> str:
    """Return a path inside a volume; links that lead out of it are refused. Raises SubPathError, OSError."""
    if target is not None:
        return str(subpaths.bind(root, sub, target))
    with subpaths.opened(root, sub):
        return os.path.realpath(root / sub)


def _files(volume: Object, pod: Object, snapshot: Snapshot, allocatable: Mapping[str, str]) -> Payload:
    return volume_files(volume, pod, snapshot.raw, snapshot.token, allocatable, snapshot.certificate)


def _mark(files: Payload) -> int:
    return hash(frozenset(files.items()))


def _kind(volume: Object) -> str:
    return next((k for k, v in volume.items() if k != "name" and v is not None), "emptyDir")


def _used(pod: Object) -> list[Object]:
    """Return the volumes that a container mounts, or has as a device: the others are not made."""
    names = _names(pod, "volumeMounts") | _names(pod, "volumeDevices")
    return [volume for volume in pod["spec"].get("volumes") or () if volume["name"] in names]


def _names(pod: Object, field: str) -> set[str]:
    return {each["name"] for container in containers_of(pod) for each in container.get(field) or ()}


def _check_mode(pod: Object, name: str, mode: str) -> None:
    """Raise VolumeError where a device is to be mounted, or a file system to be a device."""
    for field, fitting in (("volumeMounts", "Filesystem"), ("volumeDevices", "Block")):
        if mode != fitting and name in _names(pod, field):
            raise VolumeError(f"volume {name} has volumeMode {mode}, but is specified in {field}")


def _claim_name(pod: Object, volume: Object) -> str:
    return str((volume.get("persistentVolumeClaim") or {}).get("claimName") or f"{name_of(pod)}-{volume['name']}")


def _fs_group(pod: Object) -> int | None:
    group: int | None = (pod["spec"].get("securityContext") or {}).get("fsGroup")
    return group
