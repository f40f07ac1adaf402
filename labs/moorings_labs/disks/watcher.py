"""The process beside a full or failed disk: it counts the node's failed system calls, and keeps a full disk full.

It runs outside the node, so that neither the node's faults hit it nor its own calls count, and ends with the node.
"""

import errno
import shutil
import socket
import sys
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base.polling import poll
from moorings_core.kernel import tracepoints
from moorings_labs.host import cgroups
from moorings_labs.layout import Layout
from moorings_labs.node import node_files, node_processes

from .disk import Disk, DiskError
from .filling import Filler

ERRORS = (errno.ENOSPC, errno.EIO, errno.EROFS)
"""A file system on top of the disk turns the first into the second, and then becomes read-only"""
ROUND_SECONDS = 0.2
START_SECONDS = 60.0
ANSWER_SECONDS = 5.0
POLL_SECONDS = 0.02


@dataclass(frozen=True, slots=True)
class Watcher:
    """One such process; all faults of a kind on a node share it."""

    disk: Disk
    fills: bool

    def start(self) -> None:
        """Return once it counts, and the disk is full if it is to be. Raises DiskError."""
        layout = self.disk.layout
        if not self._pid:
            self._socket.unlink(missing_ok=True)
            arguments = [layout.name, str(layout.number), self.disk.node, "fill" if self.fills else "count"]
            node_processes.start_beside_nodes(layout, self._name, [sys.executable, "-m", __name__, *arguments])
        poll(lambda: self._socket.exists() or not self._pid, START_SECONDS, POLL_SECONDS)
        if not self._socket.exists():
            reason = node_files.last_lines(layout, self._name, self._name.lstrip("."), 1) or "it has not started"
            raise DiskError(f"watching the disk of {self.disk.node} failed: {reason}")

    def count(self) -> int | None:
        """Return the failed calls since its start; None if it does not answer."""
        with socket.socket(socket.AF_UNIX) as client, suppress(OSError, ValueError):
            client.settimeout(ANSWER_SECONDS)
            client.connect(str(self._socket))
            return int(client.recv(32))
        return None

    async def stop(self) -> None:
        """End it, if it runs."""
        directory = self.disk.layout.node_root(self._name)
        if directory.exists():
            await node_processes.power_off(self.disk.layout, self._name)
            self._socket.unlink(missing_ok=True)
            shutil.rmtree(directory, ignore_errors=True)

    def run(self) -> None:
        """Be the process."""
        boot = node_processes.pid_of(self.disk.layout, self.disk.node)
        work = Filler(self.disk).fill if self.fills else lambda: None
        with tracepoints.failed_calls(self._cgroup(), ERRORS) as failed_calls, socket.socket(socket.AF_UNIX) as listener:
            work()
            listener.bind(str(self._socket))
            listener.listen()
            listener.settimeout(ROUND_SECONDS)
            while boot and node_processes.pid_of(self.disk.layout, self.disk.node) == boot:
                work()
                with suppress(TimeoutError, ConnectionError), listener.accept()[0] as client:
                    client.sendall(b"%d" % failed_calls())

    def _cgroup(self) -> Path:
        """perf_event is on cgroup v2 unless it has a hierarchy of v1. Source: cgroup-v2.rst, perf_event."""
        groups = [cgroups.ROOT / name / self.disk.layout.cgroup / self.disk.node for name in ("perf_event", "unified", "")]
        return next((group for group in groups if group.exists()), groups[0])

    @property
    def _name(self) -> str:
        return f".{'full' if self.fills else 'failed'}-disk-{self.disk.node}"

    @property
    def _pid(self) -> int:
        return node_processes.pid_of(self.disk.layout, self._name)

    @property
    def _socket(self) -> Path:
        return self.disk.layout.node_run(self.disk.node) / f"{'full' if self.fills else 'failed'}-disk.sock"


if __name__ == "__main__":
    Watcher(Disk(Layout(sys.argv[1], int(sys.argv[2])), sys.argv[3]), sys.argv[4] == "fill").run()
