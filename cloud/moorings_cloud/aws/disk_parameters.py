"""Parameters of classes for EBS, as users of aws-ebs-csi-driver write them, turned into arguments of EC2's calls. Pure.

Sources: docs/parameters.md, docs/tagging.md and pkg/driver of that driver, v1.63.0; limits of volume types: the EBS user guide.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from moorings_cloud.disks.parameters import Parameters
from moorings_cloud.disks.sizes import size_of
from moorings_core.ports.disks import DiskRefused, DiskRequest

TYPES = ("gp3", "gp2", "io2", "io1", "st1", "sc1", "standard")
LEAST_GIB = {"io1": 4, "io2": 4}
"""What a smaller request becomes. Types that start at 125 GiB are left to EC2 to refuse: nobody wants to pay for that much by surprise"""
TAG = "tagSpecification"
UNTAG = "tagDeletion"
CREATE = (
    "type",
    "iops",
    "iopsPerGB",
    "allowAutoIOPSPerGBIncrease",
    "allowAutoIOPSIncreaseOnModify",
    "throughput",
    "encrypted",
    "kmsKeyId",
    "volumeInitializationRate",
    "blockExpress",
)
MODIFY = ("type", "volumeType", "iops", "throughput", "iopsPerGB")
MISSING = ("outpostArn", "blockAttachUntilInitialized")
SNAPSHOT_MISSING = (
    "fastSnapshotRestoreAvailabilityZones",
    "lockMode",
    "lockDuration",
    "lockExpirationDate",
    "lockCoolOffPeriod",
    "outpostArn",
)
# Tags of volumes whose IOPS follow their size
IOPS_TAG = "moorings.dev/iops-per-gib"
GROWING_IOPS_TAG = "moorings.dev/iops-grow"

_RESERVED_TAGS = ("aws:", "kubernetes.io", "moorings.dev", "CSIVolumeName", "CSIVolumeSnapshotName")
_PLACEHOLDERS = {"PVCNamespace": "pvc/namespace", "PVCName": "pvc/name", "PVName": "pv/name"}


class IopsRange(NamedTuple):
    """What a volume type can have: IOPS of a volume, and for each GiB."""

    least: int
    most: int
    per_gib: int


IOPS = {"gp3": IopsRange(3000, 80_000, 500), "io1": IopsRange(100, 64_000, 50), "io2": IopsRange(100, 256_000, 1000)}


class Plan(NamedTuple):
    """What a new volume is made with. arguments: of CreateVolume, apart from zone, source, token and tags."""

    arguments: Mapping[str, Any]
    tags: Mapping[str, str]


def plan_volume(request: DiskRequest) -> Plan:
    """Return what to make a volume with. Raises DiskRefused."""
    given = Parameters(request.parameters, CREATE, (TAG,), MISSING)
    mutable = Parameters(request.mutable, MODIFY, (TAG,), (UNTAG,))
    kind = _type(mutable.text("type", "volumeType") or given.text("type") or "gp3")
    if request.shared and kind != "io2":
        raise DiskRefused(f"only volumes of type io2 are attached to several machines at once, not {kind}")
    size = size_of(request, LEAST_GIB.get(kind, 1))
    per_gib = 0 if mutable.whole("iops") else mutable.whole("iopsPerGB") or given.whole("iopsPerGB")
    if given.whole("iops") and per_gib and not mutable.whole("iopsPerGB"):
        raise DiskRefused("either iops or iopsPerGB, not both")
    asked = mutable.whole("iops") or per_gib * size or given.whole("iops")
    arguments = {
        "Size": size,
        "VolumeType": kind,
        "Iops": fit_iops(kind, size, asked, raised=given.flag("allowAutoIOPSPerGBIncrease") is True),
        "Throughput": mutable.whole("throughput") or given.whole("throughput"),
        "KmsKeyId": given.text("kmsKeyId"),
        "Encrypted": given.flag("encrypted") or bool(given.text("kmsKeyId")),
        "MultiAttachEnabled": request.shared,
        "VolumeInitializationRate": given.whole("volumeInitializationRate") if request.source.startswith("snapshot:") else 0,
    }
    tags = {**request.tags, **given.created_for, **read_tags([*given.prefixed(TAG), *mutable.prefixed(TAG)], given.created_for)}
    if per_gib and given.flag("allowAutoIOPSIncreaseOnModify"):
        tags |= {IOPS_TAG: str(per_gib), GROWING_IOPS_TAG: "true"}
    return Plan({name: value for name, value in arguments.items() if value}, tags)


def fit_iops(kind: str, size: int, asked: int, *, raised: bool = False) -> int:
    """Return IOPS that a volume of `size` GiB can have: capped as the vendor's driver does. raised: too few become the least there are."""
    if not asked or kind not in IOPS:
        return asked
    limits = IOPS[kind]
    asked = max(asked, limits.least) if raised else asked
    return min(asked, limits.most, max(limits.per_gib * size, limits.least))


class Change(NamedTuple):
    """Changes of a volume: values for ModifyVolume (Size, VolumeType, Iops, Throughput), and tags."""

    values: Mapping[str, Any]
    tags: Mapping[str, str]
    removed_tags: Sequence[str]


def plan_change(parameters: Mapping[str, str], size: int) -> Change:
    """Return what a VolumeAttributesClass asks of a volume of `size` GiB. Raises DiskRefused."""
    given = Parameters(parameters, MODIFY, (TAG, UNTAG))
    kind = given.text("type", "volumeType")
    if given.whole("iops") and given.whole("iopsPerGB"):
        raise DiskRefused("either iops or iopsPerGB, not both")
    values = {
        "VolumeType": _type(kind) if kind else "",
        "Iops": given.whole("iops") or given.whole("iopsPerGB") * size,
        "Throughput": given.whole("throughput"),
    }
    removed = given.prefixed(UNTAG)
    _check_tags(removed)
    tags = read_tags(given.prefixed(TAG), given.created_for)
    return Change({name: value for name, value in values.items() if value}, tags, removed)


def plan_snapshot(parameters: Mapping[str, str]) -> Mapping[str, str]:
    """Return the tags that a VolumeSnapshotClass asks for. Raises DiskRefused."""
    return read_tags(Parameters(parameters, (), (TAG,), SNAPSHOT_MISSING).prefixed(TAG), {})


def read_tags(texts: Sequence[str], created_for: Mapping[str, str]) -> dict[str, str]:
    """Return tags from "key=value", with {{ .PVCNamespace }}, {{ .PVCName }} and {{ .PVName }} filled in. Raises DiskRefused."""

    def fill(match: re.Match[str]) -> str:
        return created_for.get(f"kubernetes.io/created-for/{_PLACEHOLDERS[match[1]]}", "")

    tags: dict[str, str] = {}
    for text in texts:
        key, equals, value = text.partition("=")
        if not equals or not key:
            raise DiskRefused(f"tag {text!r}: expected key=value")
        tags[key] = re.sub(r"\{\{\s*\.(PVCNamespace|PVCName|PVName)\s*\}\}", fill, value)
        if "{{" in tags[key]:
            raise DiskRefused(f"tag {text!r}: only {{{{ .PVCNamespace }}}}, {{{{ .PVCName }}}} and {{{{ .PVName }}}} are filled in")
        if len(key) > 128 or len(tags[key]) > 256:
            raise DiskRefused(f"tag {key[:40]!r}: at most 128 characters, with a value of at most 256")
    _check_tags(list(tags))
    return tags


def _check_tags(keys: Sequence[str]) -> None:
    if reserved := next((key for key in keys if key.startswith(_RESERVED_TAGS)), None):
        raise DiskRefused(f"tag {reserved!r} is reserved")


def _type(name: str) -> str:
    if name.lower() not in TYPES:
        raise DiskRefused(f"volume type {name!r} is unknown; known: {', '.join(TYPES)}")
    return name.lower()
