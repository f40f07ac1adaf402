"""A real etcd for tests: Debian's, on loopback ports of its own, with a data directory that goes away with it."""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import time
from pathlib import Path

from moorings_core.base import patience
from tests.support.urls import open_url

HERE = Path(__file__).parents[2]
STARTS_WITHIN = 90.0
CURRENT = str(HERE / "build/upstream/etcd")
"""The newest release, where scripts/upstream.sh has built it"""


def program() -> str:
    """Return etcd's path: set-up unpacks Debian's package into build/bin."""
    found = shutil.which("etcd", path=f"{HERE}/build/bin:{os.environ['PATH']}")
    assert found, "etcd is missing: run scripts/setup.sh tests"
    return found


class Etcd:
    """One member; it can be stopped and started again on the same data and port."""

    def __init__(self, directory: Path, *flags: str, path: str = "") -> None:
        self.directory, self.flags, self.path = directory, flags, path or program()
        self.port, self._peer_port = _free_port(), _free_port()
        self.process: subprocess.Popen[bytes] | None = None

    @property
    def endpoint(self) -> str:
        """The URL for clients."""
        return f"http://127.0.0.1:{self.port}"

    def start(self) -> None:
        """Start, and return when it serves."""
        peer = f"http://127.0.0.1:{self._peer_port}"
        command = [
            self.path, "--data-dir", str(self.directory / "data"), "--listen-client-urls", self.endpoint,
            "--advertise-client-urls", self.endpoint, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
            "--initial-cluster", f"default={peer}", "--log-level", "error", *self.flags,
        ]  # fmt: skip
        with (self.directory / "log").open("ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, env={**os.environ, "ETCD_UNSUPPORTED_ARCH": ""})
        deadline = patience.Deadline(STARTS_WITHIN)
        while not self._healthy():
            assert self.process.poll() is None and not deadline.has_passed, (self.directory / "log").read_text()
            time.sleep(0.02)

    def stop(self, *, kill: bool = False) -> None:
        """End it: politely, or at once."""
        assert self.process is not None
        if kill:
            self.process.kill()
        else:
            self.process.terminate()
        self.process.wait(20)

    def _healthy(self) -> bool:
        try:
            with open_url(f"{self.endpoint}/health", timeout=2) as answer:
                return b'"true"' in answer.read()
        except OSError:
            return False


def _free_port() -> int:
    with socket.socket() as sock:
        sock.bind(("127.0.0.1", 0))
        port: int = sock.getsockname()[1]
        return port
