"""CreateVolume requests as requests for disks, and disks as CSI volumes. Pure."""

from collections.abc import Iterable, Sequence

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.ports.disks import Disk, DiskRequest
from moorings_csi import capabilities
from moorings_csi.errors import InvalidRequest, PoolFull, SizeOutOfRange
from moorings_csi.mkfs import MKFS
from moorings_csi.pool import Features

DEFAULT_SIZE = 10 << 30
ZONE = "topology.kubernetes.io/zone"
Mode = capabilities.Mode
ONE_FILE_SYSTEM = (Mode.MULTI_NODE_SINGLE_WRITER, Mode.MULTI_NODE_MULTI_WRITER)


def features(*, shared: bool) -> Features:
    """Return what volumes can be; shared: several machines can have a disk at once."""
    types = tuple(MKFS)
    return Features(types, block=True, direct_io=True, grows=frozenset(types), shared_access=shared)


def check(wanted: Iterable[csi.VolumeCapability], offered: Features) -> None:
    """Raise InvalidRequest for capabilities that are incomplete, or that no disk has."""
    given = list(wanted)
    capabilities.check(given)
    if reason := unsupported(given, offered):
        raise InvalidRequest(reason)


def unsupported(wanted: Sequence[csi.VolumeCapability], offered: Features) -> str:
    """Return why no disk has these capabilities, or ""."""
    if any(each.HasField("mount") and each.access_mode.mode in ONE_FILE_SYSTEM for each in wanted) and offered.shared_access:
        return "a file system on a disk is written by one node at a time: several need volumeMode Block, or ReadOnlyMany"
    return capabilities.unsupported(wanted, offered)


def disk_request(request: csi.CreateVolumeRequest, zone_keys: Sequence[str], source_size: int) -> DiskRequest:
    """Return the request for a volume's disk; source_size: the least bytes of a copy. Raises SizeOutOfRange, PoolFull."""
    kind = request.volume_content_source.WhichOneof("type")
    content = request.volume_content_source
    source = {None: "", "snapshot": f"snapshot:{content.snapshot.snapshot_id}", "volume": f"volume:{content.volume.volume_id}"}[kind]
    return DiskRequest(
        request.name,
        size_of(request.capacity_range, source_size),
        zones_of(request.accessibility_requirements, zone_keys),
        source,
        dict(request.parameters),
        dict(request.mutable_parameters),
        shared=any(each.access_mode.mode in ONE_FILE_SYSTEM for each in request.volume_capabilities),
        limit=request.capacity_range.limit_bytes,
    )


def size_of(wanted: csi.CapacityRange, least: int = 0) -> int:
    """Return the bytes to ask for; least: those of the volume's source. Raises SizeOutOfRange."""
    required, limit = wanted.required_bytes, wanted.limit_bytes
    if min(required, limit) < 0 or (limit and max(required, least) > limit):
        raise SizeOutOfRange(f"no size is at least {max(required, least)} and at most {limit} bytes")
    if required and required < least:
        raise SizeOutOfRange(f"{required} bytes are less than the {least} of the volume's source")
    return required or least or min(DEFAULT_SIZE, limit or DEFAULT_SIZE)


def zones_of(wanted: csi.TopologyRequirement, keys: Sequence[str]) -> Sequence[str]:
    """Return the zones that a volume may be in, best first, () for any. Raises PoolFull where there are only places that have no zone."""
    places = [*wanted.preferred, *wanted.requisite]
    found = [place.segments[key] for place in places for key in keys if key in place.segments]
    if places and not found:
        raise PoolFull(f"disks are created in a zone ({keys[0]}), and the requested topology has none")
    return tuple(dict.fromkeys(found))


def volume(disk: Disk) -> csi.Volume:
    """Return a disk as a volume."""
    places = [csi.Topology(segments={ZONE: zone}) for zone in disk.zones]
    made = csi.Volume(volume_id=disk.id, capacity_bytes=disk.size, accessible_topology=places)
    kind, _, source = disk.source.partition(":")
    if kind == "snapshot":
        made.content_source.snapshot.snapshot_id = source
    elif kind == "volume":
        made.content_source.volume.volume_id = source
    return made
