"""Adds blank devices to a volume group. Nothing is ever wiped or forced. Source: pvcreate(8), wipefs(8), open(2) on O_EXCL."""

import errno
import os
import secrets
from collections.abc import Mapping, Sequence
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.descriptors import opened
from moorings_core.base.log import get_logger
from moorings_core.kernel import block_devices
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
STABLE_NAMES = ("/dev/disk/", "/dev/mapper/")
BACKUPS = Path("/etc/lvm/backup")
"""LVM keeps a file here for each group, until vgremove. Source: vgcfgbackup(8)"""


def add(group: VolumeGroup, devices: Sequence[Path]) -> list[str]:
    """Make devices members of a group, creating it with the first. Return why the others were left alone. Raises Unavailable."""
    refusals = []
    with group.locked():
        for device in devices:
            try:
                _add(group, device, devices)
            except (StorageError, OSError) as error:
                refusals.append(f"{device} was not added to volume group {group.name}: {error}")
    return refusals


def _add(group: VolumeGroup, device: Path, listed: Sequence[Path]) -> None:
    if not block_devices.is_present(device):
        raise FailedPrecondition("this node has no such block device")
    rows = group.report("pvs", "pv_name,vg_name,pv_uuid")
    known = next((row for row in rows if _is_same_device(row["pv_name"], device)), None)
    if known is not None and known["vg_name"] == group.name:
        return
    members = [row for row in rows if row["vg_name"] == group.name]
    _refuse_renamed(device, listed, members)
    if known is not None and known["vg_name"]:
        raise FailedPrecondition(f"it belongs to volume group {known['vg_name']}")
    if not members and not group.only_device:
        _refuse_second_group(group)
    if known is None or not _is_ours(known):
        _require_blank(device)
        log.info("initializing a blank device", device=str(device), group=group.name)
        group.run("pvcreate", "--norestorefile", "--uuid", UUID_PREFIX + secrets.token_hex(12), str(device))
        failpoint("lvm.initialized")
    if members:
        group.run("vgextend", group.name, str(device))
    else:  # the machine of a lab must not activate its nodes' volumes
        group.run("vgcreate", *(("--setautoactivation", "n") if group.only_device else ()), group.name, str(device))


def _refuse_renamed(device: Path, listed: Sequence[Path], members: Sequence[Mapping[str, str]]) -> None:
    """After a reboot, a name such as /dev/sdb may belong to a disk that the configuration did not mean."""
    if str(device).startswith(STABLE_NAMES):
        return
    for member in filter(_is_ours, members):
        if not any(_is_same_device(member["pv_name"], path) for path in listed):
            raise FailedPrecondition(
                f"the group has {member['pv_name']}, which is not listed in `devices`, so the disks' names may have changed. "
                "List them by their names in /dev/disk/by-path"
            )


def _refuse_second_group(group: VolumeGroup) -> None:
    """LVM can use neither of two groups with one name, and the first one's volumes would seem deleted until it is back."""
    backup = BACKUPS / group.name
    if backup.exists():
        raise FailedPrecondition(
            "this node used to have that group, but its disks are missing or hidden from LVM (see `pvs` and `lvmdevices`). If they "
            f"are permanently lost, remove {backup}"
        )


def _is_ours(row: Mapping[str, str]) -> bool:
    return row["pv_uuid"].replace("-", "").startswith(UUID_PREFIX)


def _is_same_device(name: str, device: Path) -> bool:
    return block_devices.is_present(name) and block_devices.is_present(device) and os.stat(name).st_rdev == device.stat().st_rdev


def _require_blank(device: Path) -> None:
    try:
        with opened(device, os.O_RDONLY | os.O_EXCL):
            content = _signatures(device) or _other_data(device)
    except OSError as error:
        if error.errno == errno.EBUSY:
            raise FailedPrecondition("it is in use") from error
        raise
    if "LVM2_member" in content:
        raise FailedPrecondition(f"it holds {content}: see `pvs`. If that does not list it, check `lvmdevices` and the filters in lvm.conf")
    if content:
        raise FailedPrecondition(f"it holds {content}. If that is not needed, add the device yourself with vgcreate or vgextend")


def _signatures(device: Path) -> str:
    command = [programs.find("wipefs") or "wipefs", "--no-act", "--noheadings", "--output", "TYPE", str(device)]
    result = programs.run(command, timeout=PROBE_SECONDS, check=False)
    if result.returncode:
        raise FailedPrecondition(f"it can't be checked for data: {result.stderr.strip()}")
    return ", ".join(sorted(set(result.stdout.split())))


def _other_data(device: Path) -> str:
    size = block_devices.size(device) // direct_io.BLOCK * direct_io.BLOCK
    samples = [(offset, direct_io.BLOCK) for offset in direct_io.sample_offsets(size, SAMPLES)]
    ranges = [(0, EDGE), (max(size - EDGE, 0), EDGE), *samples]
    return "" if all(direct_io.is_zero(direct_io.read(device, offset, length)) for offset, length in ranges) else "data of an unknown kind"
