"""Adds blank devices to a volume group. Nothing is ever wiped or forced. Source: pvcreate(8), wipefs(8), open(2) on O_EXCL."""

from __future__ import annotations

import errno
import os
import secrets
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path

from moorings_core import programs
from moorings_core.kernel import block_devices, filesystems
from moorings_core.log import get_logger
from moorings_csi import direct_io
from moorings_csi.errors import FailedPrecondition, StorageError
from moorings_csi.failpoints import failpoint

from .volume_group import VolumeGroup

log = get_logger(__name__)
UUID_PREFIX = "moorings"
"""By this, a physical volume without a group is known as one whose initialization was interrupted"""
EDGE = 4 << 20
SAMPLES = 64
PROBE_SECONDS = 60


def add(group: VolumeGroup, devices: Sequence[Path]) -> list[str]:
    """Make devices members of a group, creating it with the first. Return why the others were left alone. Raises Unavailable."""
    refusals = []
    with group.locked():
        for device in devices:
            try:
                _add(group, device)
            except (StorageError, OSError, subprocess.TimeoutExpired) as error:
                refusals.append(f"{device} was not added to volume group {group.name}: {error}")
    return refusals


def _add(group: VolumeGroup, device: Path) -> None:
    if not block_devices.is_present(device):
        raise FailedPrecondition("this node has no such block device")
    known = _physical_volume(group, device)
    if known is not None and known["vg_name"] == group.name:
        return
    if known is not None and known["vg_name"]:
        raise FailedPrecondition(f"it belongs to volume group {known['vg_name']}")
    if known is None or not known["pv_uuid"].replace("-", "").startswith(UUID_PREFIX):
        _require_blank(device)
        log.info("initializing a blank device", device=str(device), group=group.name)
        group.run("pvcreate", "--norestorefile", "--uuid", UUID_PREFIX + secrets.token_hex(12), str(device))
        failpoint("lvm.initialized")
    if group.space() is not None:
        group.run("vgextend", group.name, str(device))
    else:  # the machine of a lab must not activate its nodes' volumes
        group.run("vgcreate", *(("--setautoactivation", "n") if group.only_device else ()), group.name, str(device))


def _physical_volume(group: VolumeGroup, device: Path) -> Mapping[str, str] | None:
    rows = (row for row in group.report("pvs", "pv_name,vg_name,pv_uuid") if block_devices.is_present(row["pv_name"]))
    return next((row for row in rows if os.stat(row["pv_name"]).st_rdev == device.stat().st_rdev), None)


def _require_blank(device: Path) -> None:
    try:
        with filesystems.opened(device, os.O_RDONLY | os.O_EXCL):
            content = _signatures(device) or _other_data(device)
    except OSError as error:
        if error.errno == errno.EBUSY:
            raise FailedPrecondition("it is in use") from error
        raise
    if content:
        raise FailedPrecondition(f"it holds {content}. If that is not needed, add the device yourself with vgcreate or vgextend")


def _signatures(device: Path) -> str:
    command = [programs.find("wipefs") or "wipefs", "--no-act", "--noheadings", "--output", "TYPE", str(device)]
    result = subprocess.run(command, capture_output=True, text=True, timeout=PROBE_SECONDS, check=False)
    if result.returncode:
        raise FailedPrecondition(f"it can't be checked for data: {result.stderr.strip()}")
    return ", ".join(sorted(set(result.stdout.split())))


def _other_data(device: Path) -> str:
    size = block_devices.size(device) // direct_io.BLOCK * direct_io.BLOCK
    samples = [(offset, direct_io.BLOCK) for offset in direct_io.sample_offsets(size, SAMPLES)]
    ranges = [(0, EDGE), (max(size - EDGE, 0), EDGE), *samples]
    return "" if all(direct_io.is_zero(direct_io.read(device, offset, length)) for offset, length in ranges) else "data of an unknown kind"
