"""The agent's mounts, loop devices and LUKS mappings. A disk that the administrator has mounted on the root, or on a pool, stays."""

from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path

from moorings_core.kernel import device_mapper, loop_devices, mounts
from moorings_core.kernel.loop_devices import Loop
from moorings_core.kubernetes.kubelet.pod_logs import log_paths
from moorings_core.ports.cleanup import Removal

from .installed import Installed

OF_PODS = ("pods", "plugins")
"""Everything that is mounted below these directories of the root is a pod's volume"""


def unmount_volumes(installed: Installed) -> list[Removal]:
    """Return the unmounts of pods' volumes and of the logs, the youngest first."""
    parents = {root / name for root in (installed.root, installed.kubelet) for name in OF_PODS}
    paths = [Path(mount.path) for mount in reversed(mounts.mount_table())]
    logs = {log_paths.PODS.resolve(): log_paths.LOGS, log_paths.CONTAINERS.resolve(): log_paths.LINKS}
    views = [path for path, own in logs.items() if path in paths and _is_same(path, installed.root / own)]
    volumes = dict.fromkeys(path for path in paths if not parents.isdisjoint(path.parents))
    return [
        *(Removal(f"unmount {path}", partial(_unmount_volume, path)) for path in volumes),
        *(Removal(f"unmount {path}", partial(_unmount_view, path)) for path in views),
    ]


def detach_loops(installed: Installed) -> list[Removal]:
    """Return the release of the loop devices whose files are below the root. Volumes come before the pool's own file that holds them."""
    loops = {loop: file for loop in loop_devices.attached() if (file := _file_of(loop)) and file.is_relative_to(installed.root / "volumes")}
    deepest_first = sorted(loops, key=lambda loop: -len(loops[loop].parts))
    return [Removal(f"detach {loop.path} from {loops[loop]}", partial(_detach, loop)) for loop in deepest_first]


def _unmount_volume(path: Path) -> None:
    """A pool may lie outside the root. Its devices are known only by these mounts, so they are set to go with their last user first."""
    for loop in _pool_loops(path):
        loop_devices.detach_device(loop.path)
    if (mapping := _mapping_at(path)).startswith(device_mapper.LUKS_PREFIX):
        device_mapper.remove_when_released(mapping)  # it keeps the volume's key in the kernel, and the disk below it busy
    mounts.unmount_all(path)


def _mapping_at(path: Path) -> str:
    """Return the name of the device-mapper's device that is mounted or bound there, or "". Remote file systems are not touched."""
    mount = mounts.mount_at(path)
    with suppress(FileNotFoundError):
        if mount and mount.root.startswith("/dm-") and path.is_block_device():
            return device_mapper.name_of(path.stat().st_rdev)
        if mount and mount.source.startswith(("/dev/dm-", "/dev/mapper/")):
            return device_mapper.name_of(Path(mount.source).stat().st_rdev)
    return ""


def _pool_loops(path: Path) -> Iterator[Loop]:
    mount = mounts.mount_at(path)
    if mount is None or not (mount.source.startswith("/dev/loop") or mount.root.startswith("/loop")):
        return
    status = path.stat()
    loop = loop_devices.of_number(status.st_rdev if path.is_block_device() else status.st_dev)
    file = _file_of(loop) if loop else None
    if loop and file and file.parent.name == "volumes" and (file.parents[1] / "meta").is_dir():
        yield loop


def _unmount_view(path: Path) -> None:
    mounts.unmount(path, detach=True)  # a log collector may have files open
    with suppress(OSError):  # it has another program's logs
        path.rmdir()


def _detach(loop: Loop) -> None:
    for mount in reversed(mounts.mount_table()):
        if mount.source == loop.path:
            mounts.unmount_all(mount.path)
    device_mapper.remove_holders(loop.path)
    loop_devices.detach(loop.backing)


def _file_of(loop: Loop) -> Path | None:
    """Devices are shared by all mount namespaces, where the same path may be another file."""
    path = loop_devices.backing_path(loop.path)
    with suppress(OSError):
        return Path(path) if loop_devices.identity(path) == loop.backing else None
    return None


def _is_same(one: Path, other: Path) -> bool:
    return other.exists() and one.samefile(other)
