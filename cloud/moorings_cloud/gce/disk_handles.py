"""Volume handles, including the incomplete ones that Google's driver accepts.

Source: gcp-compute-persistent-disk-csi-driver, RepairUnderspecifiedVolumeKey and GetDeviceName.
"""

from __future__ import annotations

from moorings_core.ports.disks import DiskNotFound, DiskRefused

from .disk_paths import Path, Place, parse
from .disk_reads import Reads


def resolve(handle: str, project: str, region: str, reads: Reads) -> Path:
    """Return the disk of a handle; UNSPECIFIED means the driver's project or region. Raises DiskNotFound, DiskRefused."""
    text = handle.replace("projects/UNSPECIFIED/", f"projects/{project}/")
    if "/UNSPECIFIED/" not in text:
        return parse(text, "disks")
    if not region:
        raise DiskRefused(f"{handle} does not include the disk's location: set the driver's parameter region")
    path = parse(text.replace("/UNSPECIFIED/", f"/{region}/"), "disks")
    if path.place.kind == "region":
        return path
    candidates = [path._replace(place=Place("zone", zone)) for zone in reads.zones(region, include_down=True)]
    disks = reads.find_many(candidates)
    matches = [candidate for candidate in candidates if candidate in disks]
    if not matches:
        raise DiskNotFound(f"no zone of {region} has a disk {path.name}")
    if len(matches) > 1:
        raise DiskRefused(f"{handle} could be {' or '.join(map(str, matches))}: write the zone into the volume handle")
    return matches[0]
