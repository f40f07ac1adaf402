"""Life cycle of volumes: create, expand, modify, publish, delete. Every step is recorded in the journal before it is taken."""

import time
from collections.abc import Collection, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from uuid import uuid4

from moorings_core.base.log import get_logger

from . import luks, mkfs
from .errors import (
    AttachLimit,
    FailedPrecondition,
    InvalidRequest,
    NameTaken,
    NoSuchSnapshot,
    PoolFull,
    SizeOutOfRange,
    StorageError,
)
from .failpoints import failpoint
from .ledger import Ledger, exclusive, id_of
from .pool import Features, VolumeRequest
from .records import Record, SnapshotRecord, VolumeRecord, is_data_name, overhead
from .volume_filesystems import VolumeFilesystems

log = get_logger(__name__)
DEFAULT_SIZE = 1 << 30
ROUND_TO = 1 << 20


class Volumes:
    """The volumes of one pool. Callers hold a volume's lock for the length of a call."""

    def __init__(self, ledger: Ledger, features: Features, *, thin: bool = False, attach_limit: int = 0) -> None:
        self._ledger, self._features, self._thin, self._attach_limit = ledger, features, thin, attach_limit
        self._pool = ledger.pool

    @exclusive
    def recover(self) -> None:
        """Roll back unfinished creations, finish deletions and expansions, put aside data that no record knows."""
        self._pool.thaw([v for v in self._ledger.volumes if v.state == "ready"])
        for record in self._ledger.volumes:
            try:
                self._recover(record)
            except (StorageError, OSError) as error:
                log.error("recovering a volume failed", volume=record.id, state=record.state, error=str(error))

    def _recover(self, record: VolumeRecord) -> None:
        if record.state != "ready":
            log.info("volume recovered", volume=record.id, state=record.state)
            self._remove(record)
        elif record.target and (record.thin or self._ledger.manager is None):  # zeroing extents can take hours: the resizer asks again
            self._grow_or_leave(record)

    @exclusive
    def move_unknown_data(self) -> None:
        """Move data without a record to lost+found."""
        self._pool.remove_temporary_files()
        known = {r.data for r in (*self._ledger.volumes, *self._ledger.snapshots)}
        if self._ledger.volumes.damaged or self._ledger.snapshots.damaged:
            log.warning("data without a record stays in place: it may belong to a record that can't be read")
            return
        for name in self._pool.stored():
            if name not in known and is_data_name(name):
                log.warning("data without a record moved to lost+found", data=name)
                self._pool.move_to_lost_found(name)

    @exclusive
    def create(self, request: VolumeRequest) -> VolumeRecord:
        """Make a volume, or return the one that the same request made."""
        volume_id = id_of("vol", request.name)
        thin = self._thin if request.thin is None else request.thin
        digest = f"{request.required}/{request.limit}/{request.fs_type}/{thin}/{request.block}/{request.source}"
        digest += f"/{request.encryption}" if request.encryption else ""
        known = self._ledger.volumes.get(volume_id)
        if known is not None and known.state == "ready":
            return _same(known, digest, request)
        if known is not None:
            self._remove(known)  # what an earlier call could neither finish nor undo
        source = self._source(request.source)
        fs_type = _fs_type(request, source, self._pool.default_fs_type())
        if request.encryption and (reason := luks.problem()):
            raise PoolFull(reason)  # the scheduler then tries another node
        manager = self._ledger.manager
        location = manager.locate(request.class_parameters, thin=thin) if manager else ""
        size = self._size(request, fs_type, source, self._extent_size(location))
        data = f"{volume_id}-{uuid4()}"
        draft = VolumeRecord(volume_id, request.name, size, fs_type, thin, digest, data, block=request.block, source=request.source)
        draft = replace(draft, parameters=dict(request.parameters or {}), encryption=request.encryption, location=location)
        draft = replace(draft, source_location=source.location if source else "", created=time.time())
        with self._ledger.admission:
            if not thin:
                self._ledger.admit(size)
            record = self._ledger.volumes.put(draft)
        failpoint("create.recorded")
        try:
            return self._make(record, source)
        except BaseException:
            self._remove(record)
            raise

    @exclusive
    def delete(self, volume_id: str) -> None:
        """Remove a volume; capacity counts as free only once the loop device has let go of the file."""
        record = self._ledger.volumes.get(volume_id)
        if record is None:
            return
        if record.published:
            raise FailedPrecondition(f"{volume_id} is published on {', '.join(record.published)}")
        if record.encryption:
            luks.close(record.data)
        if not self._pool.detach(record):
            raise FailedPrecondition(f"{volume_id} is in use: its device is still open")
        self._ledger.volumes.put_unless_full(replace(record, state="deleting"))
        failpoint("delete.recorded")
        self._remove(record)
        failpoint("delete.forgotten")

    def get(self, volume_id: str) -> VolumeRecord:
        """Return a volume. Raises NoSuchVolume."""
        return self._ledger.ready_volume(volume_id)

    def list(self) -> Sequence[VolumeRecord]:
        """Return the volumes that are ready, by id."""
        return sorted((r for r in self._ledger.volumes if r.state == "ready"), key=lambda r: r.id)

    def available(self, parameters: Mapping[str, str] | None = None, thin: bool | None = None, encryption: str = "") -> int:
        """Return the bytes that can still be promised to a volume of a StorageClass."""
        manager = self._ledger.manager
        if manager is None:
            with self._ledger.admission:
                space = self._ledger.available()
        else:
            try:
                space = manager.available(manager.locate(parameters or {}, thin=self._thin if thin is None else thin))
            except PoolFull:
                return 0
        return max(space - overhead(encryption), 0)

    @exclusive
    def expand(self, volume_id: str, required: int, limit: int) -> VolumeRecord:
        """Let a volume hold at least `required` bytes; one that does is left as it is."""
        record = self.get(volume_id)
        header = overhead(record.encryption)
        size = _rounded(required + header, self._extent_size(record.location))
        if limit and (required > limit or size - header > limit):
            raise SizeOutOfRange(f"{size} bytes are more than the limit {limit}")
        if size <= record.size:
            return record
        with self._ledger.admission:
            if not record.thin:
                self._ledger.admit(size - record.size)
            record = self._ledger.volumes.put(replace(record, target=size))
        failpoint("expand.recorded")
        return self._grow_or_leave(record)

    def stored(self) -> frozenset[str]:
        """Return the names of all data in the pool, for `condition` of many volumes."""
        return frozenset(self._pool.stored())

    @exclusive
    def modify(self, volume_id: str, parameters: Mapping[str, str]) -> VolumeRecord:
        """Change a volume's mutable parameters."""
        record = self.get(volume_id)
        record = self._ledger.volumes.put(replace(record, parameters={**record.parameters, **parameters}))
        failpoint("modify.recorded")
        self._pool.modify(record)
        failpoint("modify.applied")
        return record

    @exclusive
    def publish(self, volume_id: str, node: str, *, read_only: bool, exclusive: bool) -> None:
        """Let a node have a volume. Raises NameTaken, FailedPrecondition (naming the node that has it), AttachLimit."""
        record = self.get(volume_id)
        if node in record.published:
            if record.published[node] != read_only:
                raise NameTaken(f"{volume_id} is published on {node} with other options")
            return
        if exclusive and record.published:
            raise FailedPrecondition(f"{volume_id} is published on {', '.join(record.published)} already")
        with self._ledger.admission:
            if self._attach_limit and sum(node in v.published for v in self._ledger.volumes) >= self._attach_limit:
                raise AttachLimit(f"{node} has {self._attach_limit} volumes, the maximum per node")
            self._ledger.volumes.put(replace(record, published={**record.published, node: read_only}))
        failpoint("attach.recorded")

    @exclusive
    def unpublish(self, volume_id: str, node: str) -> None:
        """Take a volume from a node, or from all for ""."""
        record = self._ledger.volumes.get(volume_id)
        if record is None or not record.published:
            return
        rest = {n: mode for n, mode in record.published.items() if node and n != node}
        if rest != record.published:
            self._ledger.volumes.put(replace(record, published=rest))
            failpoint("detach.recorded")

    def forget_other_nodes(self, node: str) -> None:
        """Drop the attachments of a local pool to the names that its host had before it was reinstalled."""
        for record in self.list():
            for other in record.published.keys() - {node}:
                self.unpublish(record.id, other)

    def condition(self, record: VolumeRecord, stored: Collection[str] | None = None) -> str:
        """Return what is wrong with a volume, or ""; stored: what is in the pool, where the caller knows it."""
        if self._ledger.manager is not None:
            return self._ledger.manager.condition(record)
        if record.data not in (self._pool.stored() if stored is None else stored):
            return "the volume's data is missing from the pool"
        space = self._pool.space()
        unwritten = sum(v.size for v in self._ledger.volumes if v.thin)
        if record.thin and space.free < min(unwritten, space.total // 20):
            return f"the pool has {space.free} bytes left and the volume is thin: writes will fail; free space or grow the pool"
        return ""

    def _make(self, record: VolumeRecord, source: Record | None) -> VolumeRecord:
        with self._pool.freeze([source]) if isinstance(source, VolumeRecord) else nullcontext():
            formatted = self._pool.create(record, source)
        failpoint("create.data")
        born = record.size if formatted else self._format_of(source)
        record = self._ledger.volumes.put(replace(record, state="ready", born=born))
        failpoint("create.ready")
        return record

    def _format_of(self, source: Record | None) -> int:
        """Return the size of the file system that came with a copy, 0 where there is none."""
        if isinstance(source, SnapshotRecord):
            return source.fs_size if source.formatted else 0
        known = VolumeFilesystems(self._ledger.formats).known(source) if source is not None else None
        return known.size if known is not None and known.state == "formatted" else 0

    def _grow_or_leave(self, record: VolumeRecord) -> VolumeRecord:
        """Bring a volume to its target; where that fails, it stays as large as it is, and what was promised to it is free again."""
        try:
            return self._grow(record)
        except BaseException:
            self._ledger.volumes.put(replace(record, target=0))
            raise

    def _grow(self, record: VolumeRecord) -> VolumeRecord:
        self._pool.resize(record, record.target)
        failpoint("expand.data")
        record = self._ledger.volumes.put(replace(record, size=record.target, target=0))
        failpoint("expand.done")
        return record

    def _source(self, source: str) -> Record | None:
        kind, _, name = source.partition(":")
        if kind == "snapshot":
            found = self._ledger.snapshots.get(name)
            if found is None or found.state != "ready":
                raise NoSuchSnapshot(f"no snapshot {name!r}")
            return found
        return self.get(name) if kind == "volume" else None

    def _extent_size(self, location: str) -> int:
        return max(self._ledger.manager.extent_size(location) if self._ledger.manager else 0, ROUND_TO)

    def _size(self, request: VolumeRequest, fs_type: str, source: Record | None, extent_size: int) -> int:
        if request.limit and request.required > request.limit:
            raise SizeOutOfRange(f"required {request.required} is more than the limit {request.limit}")
        default = source.capacity if source is not None else min(DEFAULT_SIZE, request.limit or DEFAULT_SIZE)
        wanted = max(request.required or default, self._pool.minimum_size(fs_type, block=request.block))
        header = overhead(request.encryption)
        capacity = _rounded(wanted + header, extent_size) - header
        if source is not None and capacity < source.capacity:
            raise SizeOutOfRange(f"{capacity} bytes are less than the {source.capacity} of {source.id}")
        if request.limit and capacity > request.limit:
            raise SizeOutOfRange(f"volumes of this kind have at least {capacity} bytes, the limit is {request.limit}")
        return capacity + header

    def _remove(self, record: VolumeRecord) -> None:
        self._pool.remove(record)
        failpoint("delete.data")
        self._ledger.formats.drop(record.id)
        with self._ledger.claims_lock:
            self._ledger.claims.drop(record.id)
            self._ledger.volumes.drop(record.id)


def _rounded(size: int, unit: int) -> int:
    return -(-size // unit) * unit


def _fs_type(request: VolumeRequest, source: Record | None, default: str) -> str:
    if source is None:
        fs_type = request.fs_type or default
        if not request.block and fs_type and fs_type not in mkfs.MKFS:
            raise InvalidRequest(f"unknown file system {fs_type!r}; known: {', '.join(mkfs.MKFS)}")
        return fs_type
    if source.block != request.block:
        raise InvalidRequest(f"{source.id} is a {'block' if source.block else 'file system'} volume and cannot become the other")
    if bool(source.encryption) != bool(request.encryption):
        difference = "is encrypted and the StorageClass is not" if source.encryption else "is not encrypted and the StorageClass is"
        raise InvalidRequest(f"{source.id} {difference}: copy it into a class like its own, then change that with `moorings volume move`")
    if request.fs_type not in ("", source.fs_type):
        raise InvalidRequest(f"{source.id} holds {source.fs_type}, not {request.fs_type}")
    return source.fs_type


def _same(known: VolumeRecord, digest: str, request: VolumeRequest) -> VolumeRecord:
    if known.digest != digest:
        raise NameTaken(f"{request.name!r} is a volume of {known.size} bytes created for another request")
    return known
