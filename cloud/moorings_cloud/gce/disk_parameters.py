"""Parameters of classes for persistent disks and hyperdisks, as users of gcp-compute-persistent-disk-csi-driver write them. Pure.

Sources: pkg/parameters and pkg/convert of that driver, v1.28.1; the least performance of hyperdisks: pkg/common/utils.go there.
"""

import json
import math
import re
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from moorings_cloud.disks.parameters import Parameters
from moorings_cloud.disks.sizes import size_of
from moorings_core.ports.disks import INSTANCE_TYPE, DiskRefused, DiskRequest

from .disk_types import data_disk_type
from .paths import Json, last

CREATE = (
    "type",
    "replication-type",
    "disk-encryption-kms-key",
    "labels",
    "provisioned-iops-on-create",
    "provisioned-throughput-on-create",
    "availability-class",
    "enable-confidential-storage",
    "storage-pools",
    "access-mode",
)
MISSING = (
    "resource-tags",
    "data-cache-size",
    "data-cache-mode",
    "enable-multi-zone-provisioning",
    "use-allowed-disk-topology",
    "hyperdisk-type",
    "pd-type",
    "disk-type-preference",
)
MODIFY = ("iops", "throughput")
MODIFY_MISSING = ("type",)
SNAPSHOT = ("storage-locations", "labels")
SNAPSHOT_MISSING = ("snapshot-type", "image-family", "resource-tags")
HIGHLY_AVAILABLE = "hyperdisk-balanced-high-availability"
LEAST_GIB = {"hyperdisk-balanced": 4, HIGHLY_AVAILABLE: 4, "hyperdisk-ml": 4}
"""What a smaller request becomes. Types that start at hundreds are left to Google to refuse: nobody wants to pay for so much by surprise"""
OWNER_LABEL = "moorings_cluster"
MIB = 1 << 20
_LABEL_KEY = re.compile(r"[a-z][a-z0-9_-]{0,62}")
_LABEL_VALUE = re.compile(r"[a-z0-9_-]{0,63}")


class Plan(NamedTuple):
    """What a new disk is made with. resource: fields of the Disk, apart from name, type's URL, source and place; pools: by zone.

    names_kind: whether the class names the type. The default depends on a node, which a repeated request may not name any more.
    """

    kind: str
    size: int
    replicated: bool
    resource: Mapping[str, Any]
    pools: Mapping[str, str]
    names_kind: bool


def plan_disk(request: DiskRequest, cluster: str, original: Json | None = None) -> Plan:
    """Return what to make a disk with. original: the disk that is cloned. Raises DiskRefused."""
    given = Parameters(request.parameters, CREATE, missing=MISSING)
    mutable = Parameters(request.mutable, MODIFY, missing=MODIFY_MISSING)
    kind = given.text("type").lower() or _default_type(request, given, original)
    if not kind.startswith(("pd-", "hyperdisk-")):
        raise DiskRefused(f"disk type {kind!r} is unknown: there are pd-balanced, pd-ssd, hyperdisk-balanced and others")
    replicated = _one_of(given, "replication-type", ("none", "regional-pd")) == "regional-pd" or kind == HIGHLY_AVAILABLE
    if _one_of(given, "availability-class", ("none", "regional-hard-failover")) == "regional-hard-failover":
        raise DiskRefused("availability-class: regional-hard-failover is not supported")
    mode = given.text("access-mode") or ("READ_WRITE_MANY" if request.shared else "")
    if mode and not kind.startswith("hyperdisk-"):
        raise DiskRefused(f"only hyperdisks are attached to several machines for writing, not {kind}")
    key = given.text("disk-encryption-kms-key")
    confidential = given.flag("enable-confidential-storage") is True
    if confidential and not key:
        raise DiskRefused("enable-confidential-storage needs disk-encryption-kms-key")
    size = size_of(request, LEAST_GIB.get(kind, 1))
    least = plan_growth(original, size) if original else {}  # a clone has its original's performance, which may be too little for its size
    resource = {
        "size_gb": size,
        "labels": {**read_labels(given.text("labels")), OWNER_LABEL: cluster},
        "description": describe(cluster, {**request.tags, **given.created_for}),
        "provisioned_iops": mutable.whole("iops") or given.whole("provisioned-iops-on-create") or least.get("provisionedIops"),
        "provisioned_throughput": mutable.whole("throughput", MIB)
        or given.whole("provisioned-throughput-on-create", MIB)
        or least.get("provisionedThroughput"),
        "access_mode": mode,
        "disk_encryption_key": {"kms_key_name": key} if key else None,
        "enable_confidential_compute": confidential,
    }
    pools = read_pools(given.text("storage-pools"))
    if pools and replicated:
        raise DiskRefused("regional disks can't be in a storage pool")
    return Plan(kind, size, replicated, {name: value for name, value in resource.items() if value}, pools, bool(given.text("type")))


def _default_type(request: DiskRequest, given: Parameters, original: Json | None) -> str:
    if original:
        return last(original["type"])
    kind = data_disk_type(request.parameters.get(INSTANCE_TYPE, ""))
    return HIGHLY_AVAILABLE if kind == "hyperdisk-balanced" and given.text("replication-type").lower() == "regional-pd" else kind


def plan_update(parameters: Mapping[str, str], disk: Json) -> dict[str, int]:
    """Return the fields of a Disk that a VolumeAttributesClass changes. Raises DiskRefused."""
    given = Parameters(parameters, MODIFY, missing=MODIFY_MISSING)
    wanted = {"provisionedIops": given.whole("iops"), "provisionedThroughput": given.whole("throughput", MIB)}
    changed = {name: value for name, value in wanted.items() if value and int(disk.get(name) or 0) != value}
    if changed and not last(disk["type"]).startswith("hyperdisk-"):
        raise DiskRefused(f"only hyperdisks have IOPS and throughput that can be changed, not {last(disk['type'])}")
    return changed


def plan_growth(disk: Json, size: int) -> dict[str, int]:
    """Return the fields of a Disk that change when it grows to `size` GiB: hyperdisks need more IOPS or throughput then."""
    kind = last(disk["type"])
    fields = {"sizeGb": size}
    if kind.startswith("hyperdisk-balanced"):
        least = {"provisionedIops": min(500 * size, 3000)}
    elif kind == "hyperdisk-extreme":
        least = {"provisionedIops": 2 * size}
    elif kind == "hyperdisk-ml":
        least = {"provisionedThroughput": math.ceil(size * 12 / 100)}
    elif kind == "hyperdisk-throughput":
        least = {"provisionedThroughput": math.ceil(10 * size / 1024)}
    else:
        least = {}
    return fields | {name: value for name, value in least.items() if int(disk.get(name) or 0) < value}


def is_owned(resource: Json, cluster: str) -> bool:
    """Return whether a disk or snapshot is a cluster's."""
    return (resource.get("labels") or {}).get(OWNER_LABEL) == cluster


def plan_snapshot(parameters: Mapping[str, str], cluster: str, tags: Mapping[str, str]) -> dict[str, Any]:
    """Return the fields of a Snapshot that a VolumeSnapshotClass asks for. Raises DiskRefused."""
    given = Parameters(parameters, SNAPSHOT, missing=SNAPSHOT_MISSING)
    places = [each.strip().lower() for each in given.text("storage-locations").split(",") if each.strip()]
    return {
        "labels": {**read_labels(given.text("labels")), OWNER_LABEL: cluster},
        "description": describe(cluster, tags),
        **({"storage_locations": places} if places else {}),
    }


def describe(cluster: str, tags: Mapping[str, str]) -> str:
    """Return the description of a resource, which names its owner."""
    return json.dumps({**tags, "moorings.dev/cluster": cluster, "moorings.dev/stack": "disks"}, sort_keys=True)


def read_labels(text: str) -> dict[str, str]:
    """Return labels from "key=value,key=value". Raises DiskRefused."""
    labels: dict[str, str] = {}
    for pair in text.split(",") if text else ():
        key, equals, value = (part.strip() for part in pair.partition("="))
        if not equals or not _LABEL_KEY.fullmatch(key) or not _LABEL_VALUE.fullmatch(value):
            raise DiskRefused(f"label {pair!r}: expected key=value, of a-z, 0-9, _ and -, at most 63 characters each")
        labels[key] = value
    return labels


def read_pools(text: str) -> dict[str, str]:
    """Return storage pools by zone, from "projects/P/zones/Z/storagePools/N,...". Raises DiskRefused."""
    pools: dict[str, str] = {}
    for each in (part.strip() for part in text.split(",") if part.strip()):
        match = re.fullmatch(r"projects/[^/]+/zones/([^/]+)/storagePools/[^/]+", each)
        if not match or match[1] in pools:
            raise DiskRefused(f"storage pool {each!r}: expected projects/PROJECT/zones/ZONE/storagePools/NAME, one for each zone")
        pools[match[1]] = each
    return pools


def _one_of(given: Parameters, name: str, values: Sequence[str]) -> str:
    value = given.text(name).lower() or values[0]
    if value not in values:
        raise DiskRefused(f"parameter {name!r}: expected {' or '.join(values)}, not {value!r}")
    return value
