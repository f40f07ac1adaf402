"""The disks port creates block devices in a cloud or hypervisor, and attaches them to machines. The CSI driver for disks uses it.

An entry point of the group `moorings.disks` has `create(parameters) -> Disks`, which `config.backends.disks` calls. The parameters combine
those of the cluster file's `cloud` (if it is the same cloud), those of the entry in `storage`, and `cluster`. That is the UID of the
namespace kube-system, which disks carry as their owner tag.

All calls come from threads, and block until the cloud has finished. They must be idempotent, because they are repeated after a crash. If
the cloud is still working on an earlier call for the same disk and machine, even from a dead process, wait for it first, so that the last
request wins. Many disks may be attached to one machine at once, and the backend must keep to the cloud's limit on such calls. `resize` and
`modify` may run at the same time for one disk.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Literal, NamedTuple, Protocol, runtime_checkable

from .errors import MooringsError

INSTANCE_TYPE = "csi.storage.k8s.io/node/instance-type"
"""A key of `DiskRequest.parameters`: the machine type of the node that the disk is for. A repeated request may lack it."""


class DiskError(MooringsError):
    """A call failed; it may be tried again."""


class DiskNotFound(DiskError):
    """There is no such disk, snapshot or machine."""


class DiskExists(DiskError):
    """A disk or snapshot of that name exists, but differs from the request, for example in size, type or source."""


class DiskInUse(DiskError):
    """The disk is attached to a machine other than the requested one, or another call for it is in progress."""


class DiskRefused(DiskError):
    """The request can never succeed, for example because a parameter or the size is wrong."""


class DiskQuota(DiskError):
    """The account or the machine has no room for another disk."""


class ListingExpired(DiskError):
    """A listing can't be continued with this token: it has to start again."""


@dataclass(frozen=True, slots=True)
class DiskRequest:
    """A request to create a disk.

    Attributes:
        name: The disk's name, which stays the same when the request is repeated.
        size: The required size in bytes.
        zones: The acceptable zones, best first. If empty, the cloud chooses.
        source: What to copy, as "snapshot:ID" or "volume:ID", or "" for an empty disk.
        parameters: The StorageClass's parameters, and those that the sidecars add under `csi.storage.k8s.io/`.
        mutable: The VolumeAttributesClass's parameters.
        tags: Tags for people who use the cloud's console.
        shared: Whether several machines will attach and write to the disk at once.
        limit: The maximum size in bytes, or 0 for no limit.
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
    """A disk that exists in the cloud.

    Attributes:
        id: The ID that a PersistentVolume stores as its volumeHandle.
        name: The disk's name.
        size: The size in bytes.
        zones: The zones in which it can be attached.
        attached: The IDs of the machines that it is attached to.
        source: What it was copied from, as in `DiskRequest`.
        has_noise: Whether blocks that were never written may read as random bytes instead of zeros.
    """

    id: str
    name: str
    size: int
    zones: Sequence[str]
    attached: Sequence[str] = ()
    source: str = ""
    has_noise: bool = False


@dataclass(frozen=True, slots=True)
class DiskSnapshot:
    """A snapshot of a disk.

    Attributes:
        id: The ID that other calls take.
        name: The snapshot's name.
        disk: The ID of the disk that it was taken of.
        size: The minimum size of a disk created from it, in bytes.
        created: When it was taken, in seconds since the epoch.
        ready: Whether disks can be created from it yet.
    """

    id: str
    name: str
    disk: str
    size: int
    created: float
    ready: bool


class Page(NamedTuple):
    """One page of a listing.

    Attributes:
        items: The disks or snapshots in this page.
        token: The token for the next page, or "" on the last page.
    """

    items: Sequence[Any]
    token: str = ""


@dataclass(frozen=True, slots=True)
class Machine:
    """The machine that a node runs on.

    Attributes:
        id: The ID that `Disks.attach` takes.
        zone: The zone that it runs in.
        limit: How many disks can be attached in addition to those that it always has.
    """

    id: str
    zone: str
    limit: int


Feature = Literal["snapshots", "clones", "resize", "modify", "multi_attach"]
"""An optional ability of a cloud's disks."""


class NodeDisks(Protocol):
    """The members of `Disks` that a node needs. An entry point of the group `moorings.disks.node` has `create(parameters) -> NodeDisks`.

    It imports no SDK and calls no API: with it, the controller can run in the server (`ports.storage`).
    """

    topology_key: str
    """The node label for the zone, as in `Disks`."""
    features: frozenset[Feature]
    """The optional abilities that the backend supports."""

    def device_paths(self, disk_id: str, attached: str) -> Sequence[str]:
        """Return the paths at which an attached disk may appear, as `Disks.device_paths` does.

        Args:
            disk_id: The disk's ID.
            attached: The result of `Disks.attach`.
        """


class Disks(Protocol):
    """The interface for managing one cloud's disks and snapshots."""

    driver: str
    """The CSI driver's name, which contains the entry point's, as in "gce.csi.moorings.dev"."""
    topology_key: str
    """The node label in which the vendor's own driver records the zone. Nodes have it beside topology.kubernetes.io/zone."""
    features: frozenset[Feature]
    """The optional abilities that the backend supports."""

    def create(self, request: DiskRequest) -> Disk:
        """Create a disk, or return the one that an earlier call with the same request created.

        Raises:
            DiskExists: A disk of that name has another size, type or source.
            DiskRefused: A parameter or the size is wrong.
            DiskQuota: The account has no room for the disk.
        """

    def delete(self, disk_id: str) -> None:
        """Delete a disk, unless it is gone already.

        Raises:
            DiskInUse: The disk is still attached.
            DiskRefused: The disk belongs to another cluster.
        """

    def get(self, disk_id: str) -> Disk:
        """Return a disk's current state.

        Raises:
            DiskNotFound: The disk does not exist.
        """

    def list(self, token: str, limit: int) -> Page:
        """Return one page of this cluster's disks.

        Args:
            token: The previous page's token, or "" for the first page.
            limit: The maximum number of items, or 0 to let the cloud choose.

        Raises:
            ListingExpired: The token is no longer valid.
        """

    def attach(self, disk_id: str, machine_id: str, *, read_only: bool) -> str:
        """Attach a disk to a machine, and return the text that `device_paths` needs to find it.

        Args:
            disk_id: The disk's ID.
            machine_id: The cloud's ID of the machine.
            read_only: Whether to attach it read-only. Clouds that can't do so ignore this.

        Raises:
            DiskInUse: The disk is attached to another machine, or is busy.
            DiskQuota: The machine can't take another disk.
            DiskNotFound: The disk or the machine does not exist.
            DiskExists: The machine already has the disk in the other mode.
        """

    def detach(self, disk_id: str, machine_id: str) -> None:
        """Detach a disk from a machine. This also succeeds if it is not attached, or if the disk or the machine is gone.

        Args:
            disk_id: The disk's ID.
            machine_id: The cloud's ID of the machine.
        """

    def resize(self, disk_id: str, size: int) -> int:
        """Grow a disk to at least `size` bytes, and return its new size.

        Args:
            disk_id: The disk's ID.
            size: The minimum size, in bytes.
        """

    def modify(self, disk_id: str, parameters: Mapping[str, str]) -> None:
        """Apply a VolumeAttributesClass's parameters, such as type or throughput, to a disk that may be in use.

        Args:
            disk_id: The disk's ID.
            parameters: The VolumeAttributesClass's parameters.

        Raises:
            DiskRefused: A parameter is wrong.
        """

    def snapshot(self, disk_id: str, name: str, tags: Mapping[str, str], parameters: Mapping[str, str] = ...) -> DiskSnapshot:
        """Take a snapshot of a disk, or return the existing one of that name.

        Its content is fixed when the call returns, but it may become ready later.

        Args:
            disk_id: The disk's ID.
            name: The snapshot's name, by which a repeated call finds it.
            tags: Tags for people who use the cloud's console.
            parameters: The VolumeSnapshotClass's parameters.

        Raises:
            DiskExists: A snapshot of another disk has that name.
        """

    def delete_snapshot(self, snapshot_id: str) -> None:
        """Delete a snapshot, unless it is gone already.

        Raises:
            DiskRefused: The snapshot belongs to another cluster.
        """

    def snapshots(self, token: str, limit: int, *, disk: str = "", snapshot: str = "") -> Page:
        """Return one page of this cluster's snapshots, paged as for `list`. An unknown ID gives an empty page.

        Args:
            token: The token from the previous page, or "" for the first page.
            limit: The maximum number of snapshots, or 0 to let the cloud choose.
            disk: If given, list only the snapshots of the disk with this ID.
            snapshot: If given, list only the snapshot with this ID.

        Raises:
            ListingExpired: The token is no longer valid.
        """

    def machine(self, provider_id: str) -> Machine:
        """Return the machine that a Node's `spec.providerID` names.

        Raises:
            DiskNotFound: The machine does not exist.
        """

    def device_paths(self, disk_id: str, attached: str) -> Sequence[str]:
        """Return the paths at which an attached disk may appear on its machine, the likeliest first.

        Args:
            disk_id: The disk's ID.
            attached: The result of `attach`.
        """


class ScannedDisk(NamedTuple):
    """A disk that `RecordsClaims.scan` has found.

    Attributes:
        disk: The disk's current state.
        claim: The record of its claim, which may be empty.
        created: When it was created, in seconds since the epoch, or 0 if unknown.
    """

    disk: Disk
    claim: Mapping[str, str]
    created: float


@runtime_checkable
class RecordsClaims(Protocol):
    """Optional methods of `Disks`, by which `moorings volume scan` finds the claims of disks."""

    def record_claim(self, disk_id: str, claim: Mapping[str, str]) -> None:
        """Replace a disk's record of its claim. A disk that is not this cluster's stays unchanged.

        Args:
            disk_id: The disk's ID.
            claim: At most 16 fields, whose names match `[a-z_]{1,24}` and whose values match `[a-z0-9.-]{1,253}`.

        Raises:
            DiskNotFound: The disk does not exist.
        """

    def scan(self) -> Sequence[ScannedDisk]:
        """Return all of this cluster's disks with their records.

        Raises:
            DiskError: The list may be incomplete.
        """
