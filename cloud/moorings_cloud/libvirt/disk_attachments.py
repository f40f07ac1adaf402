"""Attaching volumes to domains and detaching them, while these run and while they don't."""

from __future__ import annotations

import time
from xml.sax.saxutils import quoteattr

from moorings_cloud.disks.waiting import KeyedLocks
from moorings_core.base.polling import Attempts
from moorings_core.ports.disks import DiskError, DiskExists, DiskInUse, DiskNotFound, DiskQuota

from .disk_client import DiskClient, FoundVolume, MachineId, MachineState
from .disk_names import VolumeId
from .domains import DomainDisk, free_target

REISSUE_SECONDS = 5.0
"""A guest that is still booting loses the request to let go of a disk: it is asked again"""
POLL_SECONDS = 0.1


class Attachments:
    """patience: seconds that a guest has to let go of a disk."""

    def __init__(self, client: DiskClient, locks: KeyedLocks, patience: float) -> None:
        self._client, self._locks, self._patience = client, locks, patience

    def users(self, disk: VolumeId) -> list[MachineState]:
        """Return the machines that have a disk."""
        return [each for each in self._client.machines(disk.host) if each.disk(disk.serial)]

    def attach(self, disk: FoundVolume, machine: MachineId, read_only: bool) -> str:
        """Attach a disk and return its serial number. Raises DiskInUse, DiskExists, DiskQuota, DiskNotFound."""
        if machine.host != disk.id.host:
            raise DiskNotFound(f"{disk.id} is on {disk.id.host}, and machine {machine} is not")
        with self._locks.hold(f"machine {machine}", self._patience):
            state = self._client.machine(machine)
            if others := [each.id for each in self.users(disk.id) if each.id != machine]:
                raise DiskInUse(f"{disk.id} is attached to {others[0]}")
            present = state.disk(disk.id.serial)
            if present is not None and present.read_only != read_only:
                raise DiskExists(f"{machine} has {disk.id} already, {'for writing' if read_only else 'for reading only'}")
            missing = [each for each in state.domains if each.disk(disk.id.serial) is None]
            if missing:
                taken = [each.target for domain in state.domains for each in domain.disks]
                path = self._client.on(disk, lambda volume: str(volume.path()))
                target = present.target if present else free_target(taken)
                wanted = DomainDisk(target, path, disk.id.serial, "qcow2", read_only)
                self._change(machine, "attachDeviceFlags", wanted, live=state.live in missing, config=state.config in missing)
            return disk.id.serial

    def detach(self, disk: VolumeId, machine: MachineId) -> None:
        """Detach a disk and return once the guest has let go of it. Raises DiskInUse where it does not."""
        end = time.monotonic() + self._patience
        with self._locks.hold(f"machine {machine}", self._patience):
            while not self._asked(disk, machine):
                if time.monotonic() > end:
                    raise DiskInUse(
                        f"the guest of {machine} has not released {disk} after {self._patience:g} s. If it hangs, taint its Node "
                        "with node.kubernetes.io/out-of-service: its machine is then powered off"
                    )

    def _asked(self, disk: VolumeId, machine: MachineId) -> bool:
        """Ask for a disk once; return whether the machine is without it after some seconds."""
        try:
            state = self._client.machine(machine)
            found = state.disk(disk.serial)
            if found is None:
                return True
            live, config = (domain is not None and domain.disk(disk.serial) is not None for domain in (state.live, state.config))
            if config:
                self._change(machine, "detachDeviceFlags", found, live=False, config=True)
            if live:
                self._ask_guest(machine, found)
            return self._is_gone(disk, machine)
        except DiskNotFound:  # the machine is gone
            return True

    def _ask_guest(self, machine: MachineId, disk: DomainDisk) -> None:
        try:
            self._change(machine, "detachDeviceFlags", disk, live=True, config=False)
        except DiskNotFound:
            raise
        except DiskError:
            # An earlier request is still with the guest, or the disk has gone just now: the next look says which.
            time.sleep(POLL_SECONDS)

    def _is_gone(self, disk: VolumeId, machine: MachineId) -> bool:
        attempts = Attempts(min(REISSUE_SECONDS, self._patience), POLL_SECONDS)
        return any(self._client.machine(machine).disk(disk.serial) is None for _ in attempts)

    def _change(self, machine: MachineId, method: str, disk: DomainDisk, *, live: bool, config: bool) -> None:
        import libvirt

        flags = (libvirt.VIR_DOMAIN_AFFECT_LIVE if live else 0) | (libvirt.VIR_DOMAIN_AFFECT_CONFIG if config else 0)
        try:
            self._client.on_machine(machine, lambda domain: getattr(domain, method)(disk_xml(disk), flags))
        except DiskError as error:
            if "No more available PCI slots" in str(error):
                raise DiskQuota(f"{machine} has no free PCI port: {error}") from error
            raise


def disk_xml(disk: DomainDisk) -> str:
    """Return a disk as libvirt takes it."""
    return (
        "<disk type='file' device='disk'>"
        f"<driver name='qemu' type={quoteattr(disk.format)} discard='unmap'/>"
        f"<source file={quoteattr(disk.source)}/><target dev={quoteattr(disk.target)} bus='virtio'/>"
        f"{'<readonly/>' if disk.read_only else ''}<serial>{disk.serial}</serial></disk>"
    )
