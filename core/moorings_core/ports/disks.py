"""The disks port: block devices that a cloud or a hypervisor makes and attaches to machines. The CSI driver for disks is built on it.

An entry point of the group `moorings.disks` has `create(parameters) -> Disks`; `config.backends.disks` calls it. The parameters are those
of the cluster file's `cloud` where that is the same cloud, those of the entry in `storage`, and `cluster`, the UID of the namespace
kube-system, which disks bear as owner tag.

All calls block, are made from threads, and may be repeated after a crash in their middle: what is asked for already holds, so it succeeds
again. They wait until the cloud has done what is asked. Where the cloud is still at an earlier call for the same disk and machine, of this
process or of one that has died, that is awaited first: what was asked for last is what holds in the end. Many disks may be attached to one
machine at once: how many of these calls the cloud takes is known here. `resize` and `modify` may run at the same time for one disk.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple, Protocol, runtime_checkable

from .errors import MooringsError

INSTANCE_TYPE = "csi.storage.k8s.io/node/instance-type"
"""A key of `DiskRequest.parameters`: the machine type of the node that the disk is for. A repeated request may lack it"""


class DiskError(MooringsError):
    """A call failed; it may be tried again."""


class DiskNotFound(DiskError):
    """There is no such disk, snapshot or machine."""


class DiskExists(DiskError):
    """There is a disk with that name, of another size, type or source."""


class DiskInUse(DiskError):
    """The disk is attached, to another machine than the one that is asked for, or has a call under way."""


class DiskRefused(DiskError):
    """The cloud can't make what is asked for, whenever it is tried: a parameter or a size is wrong."""


class DiskQuota(DiskError):
    """The account or the machine has no room for one more."""


class ListingExpired(DiskError):
    """A listing can't be continued with this token: it has to start again."""


@dataclass(frozen=True, slots=True)
class DiskRequest:
    """A disk to make. name: stays the same when the request is repeated; size: bytes; zones: in one of which it has to be, best first, ()
    leaves the zone to the cloud.

    source: "snapshot:ID", "volume:ID" or "". parameters: of the StorageClass, those of the sidecars (csi.storage.k8s.io/) as well; mutable:
    of the VolumeAttributesClass; tags: for people who look at the cloud's own pages. shared: several machines attach it at the same time,
    and write. limit: the most bytes that it may have, 0 for any.
    """

    name: str
    size: int
    zones: Sequence[str] = ()
    source: str = ""
    parameters: Mapping[str, str] = field(default_factory=dict)
    mutable: Mapping[str, str] = field(default_factory=dict)
    tags: Mapping[str, str] = field(default_factory=dict)
    shared: bool = False
    limit: int = 0


@dataclass(frozen=True, slots=True)
class Disk:
    """A disk. id: what a PersistentVolume keeps as its volumeHandle; attached: the ids of the machines that have it."""

    id: str
    name: str
    size: int
    zones: Sequence[str]
    attached: Sequence[str] = ()
    source: str = ""
    has_noise: bool = False
    """Whether blocks that were never written may read as random bytes instead of zeros"""


@dataclass(frozen=True, slots=True)
class DiskSnapshot:
    """A snapshot. size: the least size of a disk made from it; created: seconds since the epoch; ready: disks can be made from it."""

    id: str
    name: str
    disk: str
    size: int
    created: float
    ready: bool


class Page(NamedTuple):
    """Part of a list; token: asks for the next part, "" on the last one."""

    items: Sequence[Any]
    token: str = ""


@dataclass(frozen=True, slots=True)
class Machine:
    """The machine that a node runs on. id: as `attach` takes it; limit: how many disks can be attached beside those that it always has."""

    id: str
    zone: str
    limit: int


Feature = Literal["snapshots", "clones", "resize", "modify", "multi_attach"]


class NodeDisks(Protocol):
    """The members of `Disks` that a node needs. An entry point of the group `moorings.disks.node` has `create(parameters) -> NodeDisks`.

    It imports no SDK and calls no API: with it, the controller can run in the server (`ports.storage`).
    """

    topology_key: str
    features: frozenset[Feature]

    def device_paths(self, disk_id: str, attached: str) -> Sequence[str]:
        """See `Disks.device_paths`."""


class Disks(Protocol):
    """The disks of one cloud."""

    driver: str
    """The name of the CSI driver: that of the entry point, as in "gce.csi.moorings.dev\""""
    topology_key: str
    """The label by which the vendor's own driver tells the zone; nodes have it beside topology.kubernetes.io/zone"""
    features: frozenset[Feature]

    def create(self, request: DiskRequest) -> Disk:
        """Make a disk, or return the one that an earlier call with the same request has made. Raises DiskExists, DiskRefused, DiskQuota."""

    def delete(self, disk_id: str) -> None:
        """Delete a disk; one that is gone is no error. Raises DiskInUse while it is attached, DiskRefused for another cluster's."""

    def get(self, disk_id: str) -> Disk:
        """Return a disk. Raises DiskNotFound."""

    def list(self, token: str, limit: int) -> Page:
        """Return disks of this cluster, at most `limit`, or as many as the cloud likes where that is 0. Raises ListingExpired."""

    def attach(self, disk_id: str, machine_id: str, *, read_only: bool) -> str:
        """Attach a disk and return what `device_paths` needs to know. Raises DiskInUse, DiskQuota, DiskNotFound.

        Raises DiskExists where the machine has it already, and not in that mode. Clouds that can't attach read-only ignore that.
        """

    def detach(self, disk_id: str, machine_id: str) -> None:
        """Detach a disk. It is no error where it isn't attached, or where disk or machine are gone."""

    def resize(self, disk_id: str, size: int) -> int:
        """Let a disk grow to at least `size` bytes and return its size."""

    def modify(self, disk_id: str, parameters: Mapping[str, str]) -> None:
        """Change type, throughput or the like of a disk in use. Raises DiskRefused."""

    def snapshot(self, disk_id: str, name: str, tags: Mapping[str, str], parameters: Mapping[str, str] = ...) -> DiskSnapshot:
        """Make a snapshot, or return the one of that name. Raises DiskExists where that is of another disk.

        It has the disk's content of this moment as soon as the call returns, and may be ready later. parameters: of the
        VolumeSnapshotClass.
        """

    def delete_snapshot(self, snapshot_id: str) -> None:
        """Delete a snapshot; one that is gone is no error. Raises DiskRefused for another cluster's."""

    def snapshots(self, token: str, limit: int, *, disk: str = "", snapshot: str = "") -> Page:
        """Return snapshots of this cluster: all, those of one disk, or one; none where that is unknown. Raises ListingExpired."""

    def machine(self, provider_id: str) -> Machine:
        """Return the machine of a Node's spec.providerID. Raises DiskNotFound."""

    def device_paths(self, disk_id: str, attached: str) -> Sequence[str]:
        """Return the paths at which an attached disk may appear on its machine, the likeliest first; attached: what `attach` returned."""


class ScannedDisk(NamedTuple):
    """A disk with the record of its claim, which may be empty. `created` is in seconds since the epoch, 0 if unknown."""

    disk: Disk
    claim: Mapping[str, str]
    created: float


@runtime_checkable
class RecordsClaims(Protocol):
    """Optional methods of `Disks`, by which `moorings volume scan` finds the claims of disks."""

    def record_claim(self, disk_id: str, claim: Mapping[str, str]) -> None:
        """Replace the record on a disk, unless it is not this cluster's. Raises DiskNotFound.

        It has at most 16 fields, with names like [a-z_]{1,24} and values like [a-z0-9.-]{1,253}.
        """

    def scan(self) -> Sequence[ScannedDisk]:
        """Return all disks of this cluster. Raises DiskError if some may be missing."""
