"""Maps images by the kernel's RBD client. Source: rbd(8), "Kernel rbd (krbd) options"; Documentation/ABI/testing/sysfs-bus-rbd."""

import os
import shutil
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base import programs
from moorings_csi.errors import FailedPrecondition, Unavailable

from .connection import Ceph
from .volumes import Id

DEVICES = Path("/sys/bus/rbd/devices")


def is_available() -> bool:
    """Whether this kernel has the client; its module is loaded where there is one."""
    if not DEVICES.exists() and shutil.which("modprobe"):
        programs.run(["modprobe", "-q", "rbd"], timeout=programs.GENEROUS_SECONDS, check=False)
    return DEVICES.exists()


@dataclass(frozen=True, slots=True)
class KernelMapping:
    """A `mappings.Mapping`."""

    image: Id

    def start(self, ceph: Ceph, *, read_only: bool) -> str:
        """Map the image with a client of its own, so that fencing it leaves the node's other images alone."""
        options = ["noshare", "noudev", *(["ms_mode=prefer-crc"] if ceph.is_msgr2 else []), *(["ro"] if read_only else [])]
        ceph.run("rbd", "device", "map", str(self.image), "--options", ",".join(options))
        entry = self._entry()
        if entry is None:
            raise Unavailable(f"the kernel does not list {self.image} after mapping it")
        return "" if read_only else (entry / "client_addr").read_text().strip()

    def device(self) -> Path | None:
        """Return the image's device."""
        entry = self._entry()
        return entry and Path(f"/dev/rbd{entry.name}")

    def is_serving(self) -> bool:
        """Whether the image is mapped."""
        return self._entry() is not None

    def mounted(self) -> None:
        """Do nothing: the device stays until it is unmapped."""

    def grow(self, size: int) -> None:
        """Have the kernel read the image's size, in case it has missed the notification."""
        if entry := self._entry():
            (entry / "refresh").write_text("1")

    def stop(self) -> bool:
        """Unmap the image."""
        device = self.device()
        if device is None:
            return False
        command = [programs.find("rbd") or "rbd", "-c", os.devnull, "device", "unmap", str(device), "--options", "noudev"]
        done = programs.run(command, timeout=programs.NO_LIMIT, check=False)  # it waits for the device's pending writes
        if done.returncode:
            raise FailedPrecondition(f"{device} of {self.image} can't be unmapped: {' '.join(done.stderr.split())}")
        return True

    def _entry(self) -> Path | None:
        for entry in DEVICES.glob("*"):
            with suppress(OSError):  # unmapped meanwhile
                pool, namespace, name, snapshot = (
                    (entry / file).read_text().strip() for file in ("pool", "pool_ns", "name", "current_snap")
                )
                if (Id(pool, name), namespace, snapshot) == (self.image, "", "-"):
                    return entry
        return None
