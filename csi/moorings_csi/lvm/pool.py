"""The LVM pool: a `Pool` and a `VolumeManager`. The journal is in the node's directory, as for the other pools.

A thin copy in the source's pool shares its blocks. Every other copy is a full one, since LVM's thick snapshots can't outlive their
origin and slow its writes down. Logical volumes stay active until they are deleted.
"""

import threading
from collections.abc import Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from pathlib import Path
from typing import Any

from moorings_core.base.log import get_logger
from moorings_core.base.values.quantity import to_int
from moorings_core.config import named_paths
from moorings_core.kernel import device_mapper, filesystems
from moorings_csi import mkfs, room
from moorings_csi.errors import StorageError
from moorings_csi.failpoints import failpoint
from moorings_csi.image_pool import MIN_SIZE, growing_types
from moorings_csi.journal import Journal
from moorings_csi.ledger import Role
from moorings_csi.pool import Features, Space, VolumeManager
from moorings_csi.records import Record, SnapshotRecord, VolumeRecord

from . import copying, descriptions, freezing, logical_volumes, parameters, requirements
from .groups import Groups
from .locations import Locations, location_of, thin_pool_of
from .logical_volumes import name_of
from .monitor import Monitor

log = get_logger(__name__)


class LvmPool(VolumeManager):
    """The logical volumes of one driver, in any of the node's volume groups."""

    def __init__(self, root: Path, given: Mapping[str, Any], role: Role = "both") -> None:
        lab_size = to_int(str(given.get("poolSize") or parameters.DEFAULT_LAB_SIZE)) if named_paths.is_lab_node() else 0
        devices = parameters.devices_by_group(given) if role != "node" else {}
        self._defaults = {name: str(given[name]) for name in (parameters.VOLUME_GROUP, parameters.THIN_POOL) if name in given}
        self._fs_type = str(given.get("fsType") or "ext4")
        self._groups = Groups(root / f"lock.commands.{role}", root / "volumes", devices, lab_size)
        self._locations = Locations(self._groups, int(given.get("overcommit", parameters.DEFAULT_OVERCOMMIT)))
        self._monitor = Monitor(self._groups, self._locations, every_node=str(given.get("everyNode")).lower() != "false")
        self._stopping = threading.Event()

    def probe(self) -> Features:
        """Add the configured devices to their groups. A missing group is no error: its classes have no capacity here."""
        requirements.check({})
        self._groups.wait_for_predecessor()
        self._monitor.add_devices()
        types = tuple(fs_type for fs_type in mkfs.available_types() if fs_type in parameters.FS_TYPES)
        return Features(types, True, True, snapshots=True, grows=growing_types(types), class_parameters=parameters.CLASS_PARAMETERS)

    def default_fs_type(self) -> str:
        """Return the configured file system, or ext4."""
        return self._fs_type

    def minimum_size(self, fs_type: str, *, block: bool) -> int:
        """Return what mkfs needs."""
        return MIN_SIZE if block else room.MINIMUM[fs_type]

    def locate(self, parameters: Mapping[str, str], *, thin: bool) -> str:
        """Return GROUP or GROUP/POOL."""
        location = location_of({**self._defaults, **parameters}, thin=thin)
        self._monitor.watch(location)
        self._locations.extent_size(location)  # raises if the group is missing
        return location

    def extent_size(self, location: str) -> int:
        """Return that of the volume group."""
        return self._locations.extent_size(location)

    def available(self, location: str) -> int:
        """Return the free bytes of a group, or what may still be promised in a thin pool."""
        return self._locations.available(location)

    def condition(self, record: VolumeRecord) -> str:
        """Return the last known problem of a volume's group or thin pool."""
        return self._monitor.watch(record.location)

    def describe(self, record: VolumeRecord, claim: Mapping[str, str]) -> None:
        """Tag the logical volume."""
        descriptions.describe(self._locations.group(record.location), record, claim)

    def rediscover(self, parameters: Mapping[str, str], journal: Journal[VolumeRecord]) -> Mapping[str, Mapping[str, str]]:
        """Look through a class' volume group and those that the journal names. Raises PoolFull if one lacks its disks."""
        names = {record.location.partition("/")[0] for record in journal}
        of_class = location_of({**self._defaults, **parameters}, thin=True).partition("/")[0]
        if self._groups.get(of_class).space() is not None:
            names.add(of_class)
        claims: dict[str, Mapping[str, str]] = {}
        for name in sorted(names):
            self._locations.space(name)
            claims |= self._rediscover_group(name, journal)
        return claims

    def _rediscover_group(self, name: str, journal: Journal[VolumeRecord]) -> dict[str, Mapping[str, str]]:
        group = self._groups.get(name)
        claims: dict[str, Mapping[str, str]] = {}
        with group.locked():  # a volume that is being deleted keeps its record for as long as it exists
            for volume in group.volumes().values():
                if volume_id := descriptions.volume_id(volume):
                    claims[volume_id] = descriptions.claim_of(volume)
                    if journal.get(volume_id) is None:
                        journal.put(descriptions.rebuilt_record(group, name, volume))
                        log.info("record rebuilt from a logical volume", volume=volume_id)
        return claims

    async def monitor(self) -> None:
        """Report problems until cancelled."""
        try:
            await self._monitor.run()
        finally:
            self._stopping.set()

    def create(self, record: VolumeRecord, source: Record | None) -> bool:
        """Make the logical volume, with zeros or the content of `source`."""
        self._create(record, source, promised=record.size)
        return False

    def snapshot(self, volume: VolumeRecord, snapshot: SnapshotRecord) -> None:
        """Make a logical volume with the volume's present content."""
        self._create(snapshot, volume, promised=0)

    def _create(self, record: Record, source: Record | None, promised: int) -> None:
        group = self._locations.group(record.location)
        with group.locked():
            if record.thin:
                self._locations.admit_thin(record.location, promised)
            if record.thin and source is not None and source.location == record.location:
                logical_volumes.share_blocks(group, source, record)
                if record.size > source.size:
                    logical_volumes.extend_thin(group, record, record.size)
                return
            logical_volumes.allocate(group, record, thin_pool_of(record.location))
        device = group.activate(name_of(record))
        if source is None:
            copying.fill(device, None, self._stopping, is_zeroed=record.thin)
        else:
            source_group = self._locations.group(source.location)
            with logical_volumes.point_in_time(source_group, source, record) as name:
                copying.fill(device, source_group.activate(name), self._stopping, is_zeroed=record.thin)
        failpoint("lvm.filled")

    def remove(self, record: Record) -> None:
        """Remove the logical volume, and a temporary snapshot that an interrupted copy has left in its source's group."""
        logical_volumes.remove(self._locations.group(record.location), record)
        if isinstance(record, VolumeRecord) and record.state == "creating" and record.source_location not in ("", record.location):
            logical_volumes.remove(self._locations.group(record.source_location), record, only_temporary=True)

    def freeze(self, volumes: Sequence[VolumeRecord]) -> AbstractContextManager[None]:
        """Do nothing: writers are held only while LVM takes its snapshot, not during a copy."""
        return nullcontext()

    def thaw(self, volumes: Sequence[VolumeRecord]) -> None:
        """Release the writers that an interrupted snapshot has left waiting."""
        filesystems.calm()
        for record in volumes:
            self._monitor.watch(record.location)
            try:
                freezing.thaw(self._locations.group(record.location), record, name_of(record))
            except (StorageError, OSError) as error:
                log.error("checking a volume for an interrupted snapshot failed", volume=record.id, error=str(error))

    def resize(self, record: VolumeRecord, size: int) -> None:
        """Extend the logical volume; the new part reads as zeros."""
        group = self._locations.group(record.location)
        if not record.thin:
            logical_volumes.extend_thick(group, record, size, self._stopping)
            return
        with group.locked():
            if (missing := size - logical_volumes.find(group, record).size) > 0:
                self._locations.admit_thin(record.location, missing)
                logical_volumes.extend_thin(group, record, size)

    def attach(self, record: VolumeRecord) -> Path:
        """Return the logical volume's device."""
        self._monitor.watch(record.location)
        return self._locations.group(record.location).activate(name_of(record))

    def detach(self, record: VolumeRecord) -> bool:
        """Return whether nothing has the device open."""
        return device_mapper.is_released(self._locations.group(record.location).mapping(name_of(record)))

    def space(self) -> Space:
        """Return nothing: the space is that of each location."""
        return Space(0, 0)

    def stored(self) -> Sequence[str]:
        """Return nothing: a logical volume without a record may be another driver's, and is left alone."""
        return ()

    def remove_temporary_files(self) -> None:
        """Temporary logical volumes are removed with the recovery of their record."""

    def move_to_lost_found(self, data: str) -> None:
        """Nothing is `stored`."""

    def close(self) -> None:
        """Let another driver start."""
        self._stopping.set()
        self._groups.close()
