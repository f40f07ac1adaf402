"""The images of what specs deploy as a mock driver: upstream's sidecars, and the suite's own driver in hostpathplugin's place.

The names are those of testing-manifests/storage-csi/mock in the suite.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from pathlib import Path

from moorings_labs.image.image_archive import Image

PROGRAMS = ("mock-csi", "csi-provisioner", "csi-attacher", "csi-resizer", "csi-snapshotter", "csi-node-driver-registrar")
"""What scripts/upstream.sh builds for them"""
REPOSITORY = "registry.k8s.io/sig-storage"
HOSTPATH = f"{REPOSITORY}/hostpathplugin:v1.17.1"
SNAPSHOTTER = f"{REPOSITORY}/csi-snapshotter:v8.6.0"
IMAGES = {
    HOSTPATH: "mock-csi",
    f"{REPOSITORY}/csi-provisioner:v6.3.0": "csi-provisioner",
    f"{REPOSITORY}/csi-attacher:v4.12.0": "csi-attacher",
    f"{REPOSITORY}/csi-resizer:v2.2.0": "csi-resizer",
    SNAPSHOTTER: "csi-snapshotter",
    f"{REPOSITORY}/csi-node-driver-registrar:v2.17.0": "csi-node-driver-registrar",
}
PULLED = (SNAPSHOTTER,)
"""What specs pull Always"""
SPECS = re.compile(r"\[sig-storage\] (CSI Mock|MutableCSINodeAllocatableCount)")


def is_wanted(specs: Iterable[str]) -> bool:
    """Whether any of the specs deploys the mock driver; all others do without a quarter of a gigabyte of images."""
    return any(map(SPECS.match, specs))


def images(upstream: Path) -> list[Image]:
    """Return the images; upstream: the directory with the programs."""
    flags = {HOSTPATH: ("-context-optional",)}
    return [Image((name,), (), (f"/{program}", *flags.get(name, ())), {program: upstream / program}) for name, program in IMAGES.items()]
