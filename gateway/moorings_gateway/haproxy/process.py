"""The HAProxy process of a node. It outlives the agent, and is replaced without a break: the next one gets its listening sockets.

Source: HAProxy 2.6's management.txt, sections 3 and 4 (-x, -sf, SIGUSR1).
"""

import os
import shutil
import signal
import socket
import subprocess
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.polling import poll
from moorings_core.kernel import proc_files
from moorings_core.kernel.oom_score import without_oom_protection
from moorings_core.ports.errors import MooringsError

from .configuration import JAIL, NOBODY, SOCKET

START_SECONDS = 120
PREDECESSOR_SECONDS = 1.0
POLL_SECONDS = 0.1
LOG_AS_3 = ("sh", "-c", 'exec "$@" 3>&0 </dev/null', "sh")
"""The configuration names the descriptor, and subprocess can't choose its number"""


class HaproxyError(MooringsError):
    """HAProxy is missing, or does not start."""


def program() -> str:
    """Return the path of HAProxy. Raises HaproxyError."""
    found = programs.find("haproxy")
    if not found:
        raise HaproxyError(
            "haproxy is not installed (Debian: apt-get install haproxy; systemctl disable --now haproxy): the gateway needs it"
        )
    return found


class Process:
    """The process whose files are in a directory. Methods block."""

    def __init__(self, directory: Path) -> None:
        self.directory, self._pid, self._configuration = directory, directory / "haproxy.pid", directory / "haproxy.cfg"

    def start(self, files: Mapping[str, str], log: int = subprocess.DEVNULL) -> None:
        """Start a process with some files, and let the one before finish its connections. If that fails the old one serves on.

        log: a descriptor for the access log.
        """
        self._write(files)
        command = [*LOG_AS_3, program(), "-D", "-f", str(self._configuration), "-p", str(self._pid)]
        if old := self.running():
            command += [*(["-x", str(self.directory / SOCKET)] if self._listens() else []), "-sf", str(old)]
        done = programs.run(without_oom_protection(command), cwd=self.directory, stdin=log, timeout=START_SECONDS, check=False)
        if done.returncode:
            raise HaproxyError(f"haproxy does not start with {self._configuration}: {done.stderr.strip()[-2000:]}")

    def stop(self) -> None:
        """Let the process finish its connections, and remove its files. Sockets stay while processes may use them."""
        self._signal(signal.SIGUSR1)
        if not self.directory.exists() or not self._all():
            shutil.rmtree(self.directory, ignore_errors=True)
            return
        shutil.rmtree(self.directory / "tls", ignore_errors=True)
        for path in self.directory.iterdir():
            if not path.is_dir():
                path.unlink()

    def end_if_alone(self) -> None:
        """End the process at once if its predecessors, its only clients, end in a moment."""
        if poll(lambda: self._all() <= {self.running()}, PREDECESSOR_SECONDS, POLL_SECONDS):
            self._signal(signal.SIGTERM)

    def running(self) -> int:
        """Return the process' id, 0 where it has ended: the id may be another process' by now."""
        try:
            pid = int(self._pid.read_text())
        except (OSError, ValueError):
            return 0
        return pid if self._is_own(pid) else 0

    def _signal(self, number: signal.Signals) -> None:
        if pid := self.running():
            with suppress(ProcessLookupError):
                os.kill(pid, number)

    def _all(self) -> set[int]:
        return set(filter(self._is_own, map(int, filter(str.isdecimal, os.listdir("/proc")))))

    def _is_own(self, pid: int) -> bool:
        return bytes(self._configuration) in proc_files.command_line(pid)

    def _listens(self) -> bool:
        """One that is stopping has no sockets to hand over."""
        with socket.socket(socket.AF_UNIX) as connection:
            return connection.connect_ex(str(self.directory / SOCKET)) == 0

    def _write(self, files: Mapping[str, str]) -> None:
        """HAProxy reads files only when it starts, and each start writes them all: none needs to be atomic or durable."""
        self.directory.mkdir(mode=0o700, parents=True, exist_ok=True)
        (self.directory / JAIL).mkdir(mode=0o750, exist_ok=True)
        os.chown(self.directory / JAIL, 0, NOBODY)
        shutil.rmtree(self.directory / "tls", ignore_errors=True)
        (self.directory / "tls").mkdir()
        for name, text in files.items():
            if not name.startswith("@"):
                with open(self.directory / name, "w", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
                    file.write(text)
