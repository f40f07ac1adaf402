"""Maps images without a kernel module: qemu-storage-daemon serves the image as a file by FUSE, and a loop device makes that a device.

The daemon detaches from the agent and outlives it. It caches nothing, so a completed write is in Ceph. Nothing here asks the file for its
status before the daemon is known to answer: with Ceph away that would wait. Source: qemu-storage-daemon(1), BlockdevOptionsRbd.
"""

import json
import os
import signal
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from moorings_core.base.polling import poll
from moorings_core.kernel import block_devices, loop_devices, mounts, proc_files, remote_mounts
from moorings_csi.errors import FailedPrecondition, Unavailable

from .connection import Ceph
from .volumes import Id

PROGRAM = "qemu-storage-daemon"
END_SECONDS = 10.0
POLL_SECONDS = 0.01


@dataclass(frozen=True, slots=True)
class DaemonMapping:
    """A `mappings.Mapping`. file: where the image appears; no other on this machine has its name."""

    image: Id
    file: Path

    def start(self, ceph: Ceph, *, read_only: bool) -> str:
        """Start the daemon. It does not tell its address, but it is the one new watcher of the image."""
        before = self._watchers(ceph)
        self.file.touch(mode=0o600)
        ceph.start_daemon(partial(self._command, ceph.user, read_only))
        loop_devices.attach(self.file, read_only=read_only, block_size=loop_devices.SECTOR, name=self.file.name, discard=True)
        if read_only:
            return ""
        new_watchers = self._watchers(ceph) - before
        if len(new_watchers) != 1:
            raise Unavailable(f"another client has opened {self.image} at the same moment")
        return new_watchers.pop()

    def device(self) -> Path | None:
        """Return the loop device."""
        return next(map(Path, loop_devices.named(self.file.name)), None)

    def is_serving(self) -> bool:
        """Whether the daemon runs."""
        return bool(self._pid())

    def mounted(self) -> None:
        """Let the device go with its mount, also if that ends with its namespace."""
        if device := self.device():
            loop_devices.set_autoclear(str(device))

    def grow(self, size: int) -> None:
        """Follow the image to its present size. The daemon learns of that only by resizing the image itself."""
        device = self.device()
        if device is not None and block_devices.size(device) < size:
            os.truncate(self.file, size)
            loop_devices.refresh_capacity(str(device))

    def stop(self) -> bool:
        """Detach the device and end the daemon."""
        if device := self.device():
            loop_devices.detach_named(self.file.name)
            if not poll(lambda: self.device() is None, END_SECONDS, POLL_SECONDS):
                raise FailedPrecondition(f"{device} of {self.image} is still in use")
        is_clean = self._end(signal.SIGTERM)
        self._end(signal.SIGKILL)
        if self._pid():
            raise Unavailable(f"{PROGRAM} of {self.image} does not exit")
        if remote_mounts.is_mounted(self.file):
            mounts.unmount(self.file, detach=True)
        self.file.unlink(missing_ok=True)
        self._pid_file.unlink(missing_ok=True)
        return is_clean

    @property
    def _pid_file(self) -> Path:
        return self.file.with_suffix(".pid")

    def _command(self, user: str, read_only: bool, configuration: str) -> list[str]:
        source = {"driver": "rbd", "pool": self.image.place, "image": self.image.name, "user": user, "conf": configuration}
        node = source | {"node-name": "image", "cache": {"direct": True}, "discard": "unmap", "read-only": read_only}
        export = {"type": "fuse", "id": "file", "node-name": "image", "mountpoint": str(self.file), "allow-other": "off"}
        options = ["--blockdev", json.dumps(node), "--export", json.dumps(export | {"writable": not read_only})]
        return [PROGRAM, "--daemonize", "--pidfile", str(self._pid_file), *options]

    def _watchers(self, ceph: Ceph) -> set[str]:
        return {watcher["address"] for watcher in ceph.query("rbd", "status", str(self.image))["watchers"]}

    def _pid(self) -> int:
        """Return the daemon's id, 0 if it does not run. After a reboot another process may have the id in the file."""
        with suppress(OSError, ValueError):
            pid = int(self._pid_file.read_text())
            if os.fsencode(self._pid_file) in Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0"):
                return pid
        return 0

    def _end(self, number: signal.Signals) -> bool:
        """Return whether a signal has ended the daemon. It removes its pid file before its process is gone."""
        pid = self._pid()
        if pid:
            with suppress(ProcessLookupError):
                os.kill(pid, number)
        return bool(pid and poll(lambda: not proc_files.command_line(pid), END_SECONDS, POLL_SECONDS))
