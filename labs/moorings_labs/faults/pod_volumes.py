"""`disk-full`, `io-error` and `slow-disk` of one volume of pods. They happen to its own file system and device, so other volumes go on."""

import os
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path, PurePosixPath

from moorings_core.base.descriptors import opened
from moorings_core.kernel import filesystems, loop_devices, mounts
from moorings_core.kernel.mounts import Mount
from moorings_labs.disks import filling, throttle
from moorings_labs.disks.disk import Disk
from moorings_labs.disks.power import write_out
from moorings_labs.lab import Lab
from moorings_labs.node import node_processes, sandboxes
from moorings_labs.node.sandboxes import Container
from moorings_labs.rootless import mode as rootless

from . import containers, power
from .kind import Kind
from .processes import FaultError
from .records import FaultRecord, Pod

OWN_FILE_SYSTEM = "use a claim of the backend `image` with ext4, and no subPath"


@dataclass(frozen=True, slots=True)
class Volume:
    """A file system on a device of its own, as a container sees it."""

    container: Container
    mount: Mount


class VolumeFault(Kind):
    """Notes: the path of each volume's file, by its device."""

    unit = "volumes"
    targets = ("pods",)
    follows_pods = True

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Choose one volume of each pod."""
        rootless.require_real_root(f"{fault.kind} of a volume", "it needs a loop device")
        chosen = [_choose(lab, fault, pod) for pod in fault.pods]
        return replace(fault, notes={mount.source: loop_devices.backing_path(mount.source) for mount in chosen})

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> int:
        """Return the number of volumes."""
        self.maintain(lab, fault, others)
        return len(fault.notes)


class FullVolume(VolumeFault):
    """Nothing can be allocated in the volume."""

    def maintain(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Fill it again, in case the end of its node's `disk-full` has freed it."""
        for volume in _volumes(lab, fault):
            with suppress(FileNotFoundError, ProcessLookupError), _opened(volume.container.pids[0], volume.mount) as root:
                filling.reserve(root, everything=True)
        return fault

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Free it, unless another fault keeps it full."""
        for node, mount in _mounts_in_nodes(lab, fault):
            if not _alike(fault, others, mount.source):
                with suppress(FileNotFoundError), _opened(node_processes.first_process(lab.layout, node), mount) as root:
                    filling.reserve(root, everything=False)


class FailedVolume(VolumeFault):
    """The file system is shut down, as after an error of its device."""

    def maintain(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Also stop it after a new pod has mounted it again."""
        for volume in _volumes(lab, fault):
            with suppress(FileNotFoundError, ProcessLookupError), _opened(volume.container.pids[0], volume.mount) as root:
                filesystems.shut_down(root)
        return fault

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Only a new mount brings it back, and only a reboot is sure to bring that. The node's other data is synced first."""
        for node in {node for node, mount in _mounts_in_nodes(lab, fault) if not _alike(fault, others, mount.source)}:
            write_out(Disk(lab.layout, node))
            power.reboot(lab, node)

    def wait_until_healed(self, lab: Lab, fault: FaultRecord, timeout: float) -> None:
        """Wait for the nodes."""
        power.Kill().wait_until_healed(lab, replace(fault, nodes=tuple(fault.boots)), timeout)


class SlowVolume(VolumeFault):
    """The containers may send few requests a second to the volume's device. The slowest fault holds."""

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Refuse what the kernel can't do."""
        if fault.options.milliseconds > throttle.MAX_MILLISECONDS:
            raise FaultError(f"--milliseconds: at most {throttle.MAX_MILLISECONDS} for a volume")
        fault = super().prepare(lab, fault, others)
        if not all(_io_group(lab, volume) for volume in _volumes(lab, fault)):
            raise FaultError("slowing a volume needs the cgroup controller io or blkio")
        return fault

    def maintain(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Reach new containers."""
        self.heal(lab, fault, [fault, *others])
        return fault

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Leave the limit of the other faults."""
        for volume in _volumes(lab, fault):
            delays = [other.options.milliseconds for other in _alike(fault, others, volume.mount.source)]
            if group := _io_group(lab, volume):
                throttle.limit_device(group, volume.mount.source, max(delays, default=0))


KINDS: dict[str, Kind] = {"disk-full": FullVolume(), "io-error": FailedVolume(), "slow-disk": SlowVolume()}


def mounts_of(lab: Lab, node: str, uid: str) -> list[Mount]:
    """Return the mounts of a pod that these faults can hit."""
    return [mount for container in sandboxes.containers(lab.layout, node, uid) for mount in _own_mounts(container)]


def _own_mounts(container: Container) -> list[Mount]:
    """A hostPath may lead to a file system that this machine or a whole node depends on. Those are mounted here, too."""
    shared = {mount.device for mount in mounts.mount_table()}
    try:
        table = mounts.mount_table(str(container.pids[0]))
    except OSError:  # it has just ended
        return []
    whole = [mount for mount in table if mount.root == "/" and mount.fs_type == "ext4" and mount.path in container.claim_paths]
    return [mount for mount in whole if mount.device.startswith(f"{loop_devices.MAJOR}:") and mount.device not in shared]


def _choose(lab: Lab, fault: FaultRecord, pod: Pod) -> Mount:
    own = mounts_of(lab, pod.node, pod.uid)
    wanted = fault.options.volume
    matching = {mount.device: mount for mount in own if not wanted or mount.path == str(PurePosixPath(wanted))}
    if len(matching) == 1:
        return matching.popitem()[1]
    if not own:
        raise FaultError(f"pod {pod.name} has no volume with a file system of its own: {OWN_FILE_SYSTEM}, or name its node, {pod.node}")
    paths = ", ".join(sorted({mount.path for mount in own}))
    raise FaultError(f"--volume: name one of the volumes of pod {pod.name} that have a file system of their own: {paths}")


def _volumes(lab: Lab, fault: FaultRecord) -> list[Volume]:
    every = [Volume(container, mount) for container in containers.running(lab, fault) for mount in _own_mounts(container)]
    return [volume for volume in every if _is_hit(fault, volume.mount.source)]


def _mounts_in_nodes(lab: Lab, fault: FaultRecord) -> Iterator[tuple[str, Mount]]:
    """The fault may have ended the containers that had the volume."""
    for node in {pod.node for pod in fault.pods}:
        if first := node_processes.first_process(lab.layout, node):
            yield from ((node, mount) for mount in mounts.mount_table(str(first)) if mount.root == "/" and _is_hit(fault, mount.source))


def _is_hit(fault: FaultRecord, device: str) -> bool:
    """Go by the file: the number of a loop device goes to the next one, and a volume that is mounted again may get another."""
    return device.startswith("/dev/loop") and loop_devices.backing_path(device) in fault.notes.values()


def _alike(fault: FaultRecord, others: Sequence[FaultRecord], device: str) -> list[FaultRecord]:
    return [other for other in others if other.kind == fault.kind and _is_hit(other, device)]


def _io_group(lab: Lab, volume: Volume) -> Path | None:
    return throttle.group_at(lab.layout, volume.container.cgroup)


@contextmanager
def _opened(pid: int, mount: Mount) -> Iterator[int]:
    """Yield the root of one of a process' mounts, and never that of another file system at its path."""
    with opened(f"/proc/{pid}/root{mount.path}", os.O_RDONLY | os.O_DIRECTORY) as root:
        device = os.fstat(root).st_dev
        if f"{os.major(device)}:{os.minor(device)}" != mount.device:
            raise FileNotFoundError(f"{mount.path} is no longer mounted")
        yield root
