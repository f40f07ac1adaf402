"""One volume group, by LVM's commands. Calls block. Source: lvm(8), lvs(8), lvmreport(7)."""

import json
import os
import threading
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import IO

from moorings_core.base import programs
from moorings_core.kernel import block_devices, device_mapper
from moorings_core.kernel.open_file_limit import with_initial_limit
from moorings_csi.errors import PoolFull, Unavailable

WAIT_SECONDS = 45
"""Less than callers wait, so that they are told why"""
PRIVATE_CONFIG = "backup{backup=0 archive=0} activation{monitoring=0}"
"""A lab's group leaves no files in /etc/lvm, and starts no dmeventd"""
AMBIGUOUS = "Multiple VGs found with the same name"
NO_SPACE = ("insufficient", "reached threshold")
"""In LVM's errors; the second is about thin_pool_autoextend_threshold"""


@dataclass(frozen=True, slots=True)
class GroupSpace:
    """Sizes are in bytes. is_partial: a physical volume is missing, so LVM refuses changes."""

    extent_size: int
    free: int
    is_partial: bool


@dataclass(frozen=True, slots=True)
class LogicalVolume:
    """A row of `lvs`. size: in bytes. The percentages are of a thin pool, None while it is inactive."""

    name: str
    size: int
    attributes: str
    tags: frozenset[str] = frozenset()
    pool: str = ""
    data_percent: float | None = None
    metadata_percent: float | None = None

    @property
    def has_thick_snapshots(self) -> bool:
        """Whether it is the origin of snapshots that can't outlive it."""
        return self.attributes[0] in "oO"


class VolumeGroup:
    """only_device: of a lab's group, whose commands see no other device.

    lock_file: is every command's standard input, so its lock is held until the last one has ended. Commands are never killed, not even
    with the driver: that could leave a device suspended.
    """

    def __init__(self, name: str, lock_file: IO[bytes], only_device: Path | None = None) -> None:
        self.name = name
        self.only_device = only_device
        self._lock_file = lock_file
        self._lock = threading.RLock()

    @contextmanager
    def locked(self) -> Iterator[None]:
        """Keep other threads from running commands, which also keeps those that hang from piling up. Raises Unavailable."""
        if not self._lock.acquire(timeout=WAIT_SECONDS):
            raise Unavailable(f"volume group {self.name} is busy: LVM has not answered for {WAIT_SECONDS} s")
        try:
            yield
        finally:
            self._lock.release()

    def run(self, command: str, *arguments: str) -> str:
        """Return a command's output. Raises PoolFull, Unavailable."""
        private = ["--devices", str(self.only_device), "--config", PRIVATE_CONFIG] if self.only_device else []
        with self.locked():
            result = self._execute(command, *private, *arguments)
            if result.returncode and AMBIGUOUS in result.stderr and (devices := self._host_devices()):
                result = self._execute(command, "--devices", ",".join(devices), *arguments)
        if result.returncode:
            message = f"{command}: {' '.join(result.stderr.split())[-400:]}"
            raise PoolFull(message) if any(words in message.lower() for words in NO_SPACE) else Unavailable(message)
        return result.stdout

    def _execute(self, *arguments: str) -> programs.Result:
        if self._lock_file.closed:
            raise Unavailable("the driver has stopped")
        words = with_initial_limit([programs.find("lvm") or "lvm", *arguments])
        environment = device_mapper.tool_environment() | {"LVM_SUPPRESS_FD_WARNINGS": "1"}
        return programs.run(words, stdin=self._lock_file, env=environment, start_new_session=True, timeout=programs.NO_LIMIT, check=False)

    def _host_devices(self) -> list[str]:
        """Return the physical volumes of groups with this name, without those that pods have made inside encrypted volumes."""
        output = self._execute("pvs", "--noheadings", "--options", "pv_name", "--select", f'vg_name="{self.name}"').stdout
        devices = filter(block_devices.is_present, output.split())
        return [device for device in devices if not device_mapper.name_of(os.stat(device).st_rdev).startswith(device_mapper.LUKS_PREFIX)]

    def report(self, command: str, fields: str, *arguments: str) -> Sequence[Mapping[str, str]]:
        """Return the rows of `vgs`, `lvs` or `pvs`."""
        output = self.run(command, "--reportformat", "json", "--units", "b", "--nosuffix", "--options", fields, *arguments)
        (rows,) = json.loads(output)["report"][0].values()
        return list(rows)

    def space(self) -> GroupSpace | None:
        """Return None if this node has no such group."""
        fields = "vg_extent_size,vg_free,vg_missing_pv_count"
        rows = self.report("vgs", fields, "--select", f'vg_name="{self.name}"')
        if len(rows) > 1:  # asked by name, `run` picks the host's group or fails
            rows = self.report("vgs", fields, self.name)
        if not rows:
            return None
        return GroupSpace(int(rows[0]["vg_extent_size"]), int(rows[0]["vg_free"]), rows[0]["vg_missing_pv_count"] != "0")

    def volumes(self) -> dict[str, LogicalVolume]:
        """Return all logical volumes by name. Raises Unavailable, also if the group is missing."""
        rows = self.report("lvs", "lv_name,lv_size,lv_attr,lv_tags,pool_lv,data_percent,metadata_percent", self.name)
        return {row["lv_name"]: _logical_volume(row) for row in rows}

    def path(self, volume: str) -> str:
        """Return a logical volume as commands take it."""
        return f"{self.name}/{volume}"

    def mapping(self, volume: str) -> str:
        """Return a logical volume's name in the device-mapper."""
        return "-".join(part.replace("-", "--") for part in (self.name, volume))

    def activate(self, volume: str) -> Path:
        """Return the device of a logical volume."""
        device = device_mapper.find(self.mapping(volume))
        if device is None or not device_mapper.lower_devices(device):
            self.run("lvchange", "--activate", "y", "--ignoreactivationskip", self.path(volume))
            device = device_mapper.find(self.mapping(volume))
        if device is None:
            raise Unavailable(f"LVM did not activate {self.path(volume)}: see activation/volume_list in lvm.conf")
        return device


def _logical_volume(row: Mapping[str, str]) -> LogicalVolume:
    data, metadata = (float(row[field]) if row[field] else None for field in ("data_percent", "metadata_percent"))
    tags = frozenset(filter(None, row["lv_tags"].split(",")))
    return LogicalVolume(row["lv_name"], int(row["lv_size"]), row["lv_attr"], tags, row["pool_lv"], data, metadata)
