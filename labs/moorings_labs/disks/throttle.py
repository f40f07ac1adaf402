"""A slow disk: the kernel limits the requests that a node's processes send to it, also those that come through a volume's device.

A limit of cgroup v2 holds for all groups below. One of v1 holds for one group, so that new containers need another call.
Source: Documentation/admin-guide/cgroup-v2.rst, io.max; cgroup-v1/blkio-controller.rst; block/stat.rst.
"""

import errno
import os
from pathlib import Path

from moorings_core.kernel import io_limits
from moorings_labs.host import cgroups
from moorings_labs.layout import Layout

from .disk import Disk

MAX_MILLISECONDS = 500
"""io.max takes no limit below two requests a second"""
V1_FILES = ("blkio.throttle.read_iops_device", "blkio.throttle.write_iops_device")


def group_of(disk: Disk) -> Path | None:
    """Return the node's cgroup that can limit I/O, if the machine has that controller."""
    return group_at(disk.layout, disk.node)


def group_at(layout: Layout, path: str) -> Path | None:
    """Return the same for any cgroup below the lab's."""
    groups = [directory / path for directory in cgroups.directories(layout.cgroup)]
    return next((group for group in groups if (group / "io.max").exists() or (group / V1_FILES[0]).exists()), None)


def limit(disk: Disk, milliseconds: int) -> None:
    """Allow one read and one write in so many milliseconds; 0: any number."""
    group = group_of(disk)
    loop = disk.loop()
    if group and loop:
        limit_device(group, loop.path, milliseconds)


def limit_device(group: Path, device: str, milliseconds: int) -> None:
    """Do the same for any cgroup and device."""
    rate = round(1000 / milliseconds) if milliseconds else 0
    if (group / "io.max").exists():
        limits = {"riops": rate, "wiops": rate} if rate else {}
        if io_limits.limits(group, device) != limits:
            io_limits.limit(group, device, limits)
        return
    number = os.stat(device).st_rdev
    for directory, _, _ in os.walk(group):
        for name in V1_FILES:
            _limit_v1(Path(directory, name), f"{os.major(number)}:{os.minor(number)}", rate)


def requests(disk: Disk) -> int:
    """Return how many reads and writes the disk's device has completed."""
    with disk.opened() as root:
        number = os.fstat(root).st_dev
    fields = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}/stat").read_text().split()
    return int(fields[0]) + int(fields[4])


def _limit_v1(file: Path, device: str, rate: int) -> None:
    """Write only a change: each write grants a new allowance."""
    try:
        rates = dict(line.split() for line in file.read_text().splitlines())
        if int(rates.get(device, 0)) != rate:
            file.write_text(f"{device} {rate}")
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.ENODEV):  # its container has ended
            raise
