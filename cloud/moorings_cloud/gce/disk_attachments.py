"""Attaching disks to machines and detaching them. A disk has one call at a time, a machine's calls begin one after the other."""

from functools import partial

from moorings_cloud.disks.waiting import KeyedLocks, until
from moorings_cloud.engine.errors import ResourceNotFound
from moorings_core.ports.disks import DiskExists

from .disk_operations import Operations
from .disk_paths import Path
from .disk_reads import Reads, source_disk, users_of
from .paths import Json


class Attachments:
    """patience: seconds until a machine lists a disk whose operation has ended."""

    def __init__(self, reads: Reads, operations: Operations, locks: KeyedLocks, patience: float) -> None:
        self._reads, self._operations, self._locks, self._patience = reads, operations, locks, patience

    def attach(self, disk: Path, machine: Path, read_only: bool) -> str:
        """Attach a disk and return its device name. Raises DiskInUse, DiskNotFound, DiskQuota, DiskExists."""
        with self._locks.hold(str(disk)):
            self._operations.settle(disk, machine)
            self._release(disk, machine)
            device = self._agreed(disk, machine)
            if device is None:
                self._call_attach(disk, machine, read_only)
                device = until(lambda: (self._look(disk, machine) or (None,))[0], self._patience, f"{machine} has {disk}")
            if (device["mode"] == "READ_ONLY") != read_only:
                raise DiskExists(f"{machine} has {disk} already, {'for writing' if read_only else 'for reading only'}")
            return str(device["deviceName"])

    def detach(self, disk: Path, machine: Path) -> None:
        """Detach a disk."""
        with self._locks.hold(str(disk)):
            self._operations.settle(disk, machine)
            if (device := self._agreed(disk, machine)) is None:
                return
            try:
                self._operations.run(disk, "detach_disk", machine, device_name=device["deviceName"])
            except ResourceNotFound:
                return
            until(lambda: self._look(disk, machine) == (None,) or None, self._patience, f"{machine} has released {disk}")

    def _agreed(self, disk: Path, machine: Path) -> Json | None:
        """Return how a machine has a disk, or None."""
        return until(lambda: self._look(disk, machine), self._patience, f"{machine} and {disk} agree on whether it is attached")[0]

    def _look(self, disk: Path, machine: Path) -> tuple[Json | None] | None:
        """Return (how a machine has a disk, or None), and None while one of the two says something else: either may know it later."""
        found = self._reads.find_many((disk, machine))
        if machine not in found:
            return (None,)
        device = next((each for each in found[machine].get("disks") or () if source_disk(each) == disk), None)
        used = disk in found and machine in users_of(found[disk])
        return (device,) if used == (device is not None) else None

    def _release(self, disk: Path, machine: Path) -> None:
        """Wait for detachments from other machines that an earlier process has begun, and until deleted machines have let go."""
        for user in set(users_of(self._reads.existing(disk))) - {machine}:
            self._operations.settle(user)
            if self._reads.find(user) is None:
                until(partial(self._is_free, disk, user), self._patience, f"the deleted machine {user} has released {disk}")

    def _is_free(self, disk: Path, user: Path) -> bool | None:
        return user not in users_of(self._reads.existing(disk)) or None

    def _call_attach(self, disk: Path, machine: Path, read_only: bool) -> None:
        attached = {"source": str(disk), "device_name": disk.name, "mode": "READ_ONLY" if read_only else "READ_WRITE", "auto_delete": False}
        self._operations.run(disk, "attach_disk", machine, attached_disk_resource=attached)
