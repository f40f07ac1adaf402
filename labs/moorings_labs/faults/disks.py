"""The faults of disks. On a node with a disk they happen to that; for one program, or without a disk, `disk_tracers` imitates them."""

import asyncio
from abc import abstractmethod
from collections.abc import Mapping, Sequence
from dataclasses import replace

from moorings_core.base.terminal.progress import say
from moorings_core.kernel import filesystems
from moorings_labs.disks import filling, power, throttle, volumes
from moorings_labs.disks.disk import Disk
from moorings_labs.disks.watcher import Watcher
from moorings_labs.lab import Lab
from moorings_labs.node import node_processes

from . import disk_tracers
from .kind import Kind
from .power import Kill, reboot
from .processes import FaultError
from .records import FaultRecord

GIVE_A_DISK = "give it `disk: 2Gi` in the cluster file of a new lab"


class DiskFault(Kind):
    """Chooses the mechanism for each node."""

    unit = "failed calls"
    error = ""
    """what strace injects; without one it delays"""

    @abstractmethod
    def adjust(self, lab: Lab, disk: Disk, faults: Sequence[FaultRecord]) -> None:
        """Give a disk the effect of these faults of this kind, which may be none."""

    @abstractmethod
    def count(self, disk: Disk) -> int | None:
        """Return a growing count of hits, if there is one."""

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Say where pods are not hit."""
        for node in _traced_nodes(lab, fault):
            disk_tracers.check(lab, fault.kind, node, _part(fault))
            if lab.plan(node).is_node and not _part(fault):
                say(f"{node} has no disk: {fault.kind} hits its programs, not its pods. For those, {GIVE_A_DISK}")
        return fault

    def apply(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Begin on disks and programs."""
        self.maintain(lab, fault, others)

    def maintain(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Reach new containers and restarted programs."""
        running = replace(fault, nodes=tuple(node for node in fault.nodes if _has_kept_power(fault, node)))
        for disk in _disks(lab, running):
            self.adjust(lab, disk, [fault, *_alike(fault, others, disk)])
        for node in _traced_nodes(lab, running):
            for program in disk_tracers.untraced(lab, node, _part(fault)):
                if self.error:
                    disk_tracers.fail(lab, fault.kind, node, _part(fault) or program, self.error)
                else:
                    disk_tracers.delay(lab, fault.kind, node, _part(fault) or program, fault.options.milliseconds)
        return fault

    def counters(self, lab: Lab, fault: FaultRecord) -> Mapping[str, int]:
        """Return those of disks and tracers."""
        counts = {disk.node: count for disk in _disks(lab, fault) if (count := self.count(disk)) is not None}
        for node in _traced_nodes(lab, fault):
            counts |= disk_tracers.counters(lab, fault.kind, node, _part(fault))
        return counts

    def heal(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> None:
        """Leave what the other faults of this kind need."""
        for disk in _disks(lab, fault):
            self.adjust(lab, disk, _alike(fault, others, disk))
        for node in _traced_nodes(lab, fault):
            disk_tracers.heal(lab, fault.kind, node, _part(fault))

    def wait_until_healed(self, lab: Lab, fault: FaultRecord, timeout: float) -> None:
        """Wait for the nodes that were rebooted."""
        rebooted = tuple(disk.node for disk in _disks(lab, fault) if not _has_kept_power(fault, disk.node))
        Kill().wait_until_healed(lab, replace(fault, nodes=rebooted), timeout)


class FullDisk(DiskFault):
    """Nothing can be allocated on the disk, nor in its volumes."""

    error = "ENOSPC"

    def adjust(self, lab: Lab, disk: Disk, faults: Sequence[FaultRecord]) -> None:
        """A file system in a sparse file gives up when the disk below is full; only a reboot mounts it again."""
        if faults:
            Watcher(disk, fills=True).start()
            return
        asyncio.run(Watcher(disk, fills=True).stop())
        filling.give_back(disk)
        if not disk.has_failed() and any(volumes.has_failed(disk, mount) for mount in volumes.mounted(disk)):
            say(f"a file system on the disk of {disk.node} has failed for lack of space: rebooting the node")
            power.write_out(disk)
            reboot(lab, disk.node)

    def count(self, disk: Disk) -> int | None:
        """Return the failed system calls."""
        return Watcher(disk, fills=True).count()


class FailedDisk(DiskFault):
    """The file system is shut down, as after an error of its device."""

    error = "EIO"

    def adjust(self, lab: Lab, disk: Disk, faults: Sequence[FaultRecord]) -> None:
        """Only a reboot brings it back."""
        if faults:
            Watcher(disk, fills=False).start()
            with disk.opened() as root:
                filesystems.shut_down(root)
            return
        asyncio.run(Watcher(disk, fills=False).stop())
        if disk.has_failed():
            reboot(lab, disk.node)

    def count(self, disk: Disk) -> int | None:
        """Return the failed system calls."""
        return Watcher(disk, fills=False).count()


class SlowDisk(DiskFault):
    """The disk takes few requests a second."""

    unit = "requests"

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Refuse what the kernel can't do."""
        for disk in _disks(lab, fault):
            if fault.options.milliseconds > throttle.MAX_MILLISECONDS:
                raise FaultError(f"--milliseconds: at most {throttle.MAX_MILLISECONDS} for the disk of {disk.node}; --program allows more")
            if throttle.group_of(disk) is None:
                raise FaultError(f"slowing the disk of {disk.node} needs the cgroup controller io or blkio; --program works without")
        return super().prepare(lab, fault, others)

    def adjust(self, lab: Lab, disk: Disk, faults: Sequence[FaultRecord]) -> None:
        """The slowest holds."""
        throttle.limit(disk, max((fault.options.milliseconds for fault in faults), default=0))

    def count(self, disk: Disk) -> int:
        """Return the requests that the disk has served."""
        return throttle.requests(disk)


class PowerCut(Kill):
    """`kill` for tests that depend on the loss of unsynced data. With pods as its target, it hits their nodes."""

    targets = ("node", "rack", "pods")

    def prepare(self, lab: Lab, fault: FaultRecord, others: Sequence[FaultRecord]) -> FaultRecord:
        """Refuse nodes that would lose nothing."""
        for node in _traced_nodes(lab, fault):
            if lab.plan(node).node.roles:
                raise FaultError(f"{node} has no disk, so it would lose no data: {GIVE_A_DISK}, or use `kill`")
        return super().prepare(lab, fault, others)


KINDS: dict[str, Kind] = {"disk-full": FullDisk(), "io-error": FailedDisk(), "slow-disk": SlowDisk(), "power-cut": PowerCut()}


def _part(fault: FaultRecord) -> str:
    return fault.options.program or fault.options.component


def _disks(lab: Lab, fault: FaultRecord) -> list[Disk]:
    return [Disk(lab.layout, node) for node in fault.nodes if lab.plan(node).node.disk and not _part(fault)]


def _traced_nodes(lab: Lab, fault: FaultRecord) -> list[str]:
    return [node for node in fault.nodes if _part(fault) or not lab.plan(node).node.disk]


def _alike(fault: FaultRecord, others: Sequence[FaultRecord], disk: Disk) -> list[FaultRecord]:
    of_disks = [other for other in others if other.kind == fault.kind and not _part(other) and not other.pods]
    return [other for other in of_disks if _has_kept_power(other, disk.node)]


def _has_kept_power(fault: FaultRecord, node: str) -> bool:
    return node in fault.boots and bool(node_processes.pid_with(fault.boots[node]))
