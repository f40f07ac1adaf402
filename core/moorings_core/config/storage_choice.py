"""Which storage drivers the nodes of a cluster run, as the ConfigMap kube-system/moorings says. Pure."""

import json
from collections.abc import Mapping, Sequence
from typing import Any

from moorings_core.ports.cluster import StorageConfig
from moorings_core.ports.objects import Object, annotations_of

from .backends import installed

KEPT = "moorings.dev/storage-drivers"
"""Annotation: parameters by backend, as JSON, of drivers that run whatever the cluster file says: volumes still need them"""
ERROR = "moorings.dev/storage-error"
"""Node annotation: "BACKEND: why its driver does not run; ...\""""
Drivers = dict[str, Mapping[str, Any]]
"""Parameters by backend; by BACKEND/DRIVER for a backend that also runs under a second name"""
OF_CLASS = ("reclaimPolicy", "volumeBindingMode", "allowVolumeExpansion")
"""Parameters that are policies of the StorageClass, whatever the backend"""
OF_CSI_DRIVER = {"attach": "attachRequired", "storageCapacity": "storageCapacity"}
"""Parameters that are fields of the CSIDriver"""


def drivers(storage: Sequence[StorageConfig], kept: Drivers) -> Drivers:
    """Return the drivers that run: each backend once, with the parameters of its first entry unless others are kept for it."""
    return {each.backend: each.parameters for each in reversed(storage)} | kept


def kept_drivers(found: Object) -> Drivers:
    """Return what the ConfigMap's annotation says; one that can't be read counts as absent."""
    try:
        return {str(name): dict(given) for name, given in json.loads(annotations_of(found).get(KEPT, "{}")).items()}
    except (ValueError, TypeError, AttributeError):
        return {}


def backend_of(key: str) -> str:
    """Return the backend of a key of `Drivers`."""
    return key.partition("/")[0]


def driver_parameters(parameters: Mapping[str, Any]) -> dict[str, Any]:
    """Return the parameters that may concern a running driver."""
    return {name: value for name, value in parameters.items() if name not in (*OF_CLASS, *OF_CSI_DRIVER, "class")}


def is_cloud_disks(backend: str) -> bool:
    """Whether a storage backend attaches a cloud's disks. Its driver never registers on nodes of other sites."""
    return backend in installed("disks")
