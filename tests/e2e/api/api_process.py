"""An API server in a process of its own on loopback, with a kubeconfig for the unmodified kubectl."""

from __future__ import annotations

import asyncio
import json
import multiprocessing
import os
import signal
import subprocess
import sys
from pathlib import Path
from typing import Any

from moorings_core.base import patience
from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.kubeconfig import kubeconfig
from tests.gates.suite import ROOT

from . import api_program

FORKS = multiprocessing.get_context("forkserver")
"""Imports are most of a server's start, so they are done once, in a process that each test's server is forked from"""
sys.path.append(str(ROOT))  # a forked server imports `api_program` by name, and pytest does not put the repository on the path
FORKS.set_forkserver_preload([api_program.__name__, "pytest"])


class ApiProcess:
    """A server that can be killed and started again on the same data and port."""

    def __init__(self, root: Path, *, measured: bool = False) -> None:
        self.root, self.port, self._measured = root, 0, measured
        self._process: multiprocessing.Process | None = None
        authority = Authority.create("test")
        authority.issue("server", hosts=["127.0.0.1"]).write(root, "server")
        (root / "ca.crt").write_bytes(authority.cert_pem)
        self._admin = authority.issue("admin", organizations=["system:masters"])
        self._admin.write(root, "admin")
        self._authority = authority

    @property
    def pid(self) -> int:
        """The server's process."""
        assert self._process is not None
        return self._process.pid

    async def start(self) -> None:
        """Start and wait until it listens."""
        reader, writer = FORKS.Pipe(duplex=False)
        with reader:
            with writer:
                arguments = (self.root, self.port, self._measured, dict(os.environ), writer)
                self._process = FORKS.Process(target=api_program.serve, args=arguments, daemon=True)
                self._process.start()
            assert await asyncio.to_thread(reader.poll, 90), "the server does not listen"
            try:
                self.port = reader.recv()
            except EOFError:
                raise AssertionError((self.root / "server.log").read_text()) from None
        config = kubeconfig("test", f"https://127.0.0.1:{self.port}", self._authority.cert_pem, "admin", self._admin)
        (self.root / "kubeconfig").write_bytes(config)

    async def kill(self) -> None:
        """SIGKILL, and wait for the end."""
        if self._process is not None and self._process.is_alive():
            self._process.kill()
            await asyncio.to_thread(self._process.join)

    async def longest_turn(self) -> float:
        """Return for how long the event loop of a measured server stood still at most since this was asked last, in seconds."""
        assert self._process is not None
        file = self.root / "turn"
        file.unlink(missing_ok=True)
        os.kill(self.pid, signal.SIGUSR1)
        async with patience.timeout(30):
            while not file.exists():
                await asyncio.sleep(0.01)
        return float(file.read_text())

    async def kubectl(self, *arguments: str, stdin: str = "", check: bool = True) -> subprocess.CompletedProcess[str]:
        """Run kubectl; with check a failure fails the test with kubectl's words."""
        command = [kubectl_path(), "--kubeconfig", str(self.root / "kubeconfig"), *arguments]
        environment = {**os.environ, "HOME": str(self.root)}
        done = await asyncio.to_thread(
            subprocess.run, command, input=stdin, capture_output=True, text=True, env=environment, timeout=60, check=False
        )
        assert done.returncode == 0 or not check, f"{' '.join(arguments)}: {done.stderr}\n{(self.root / 'server.log').read_text()}"
        return done

    async def get(self, *arguments: str) -> Any:
        """Return what `kubectl get ... -o json` prints."""
        return json.loads((await self.kubectl("get", *arguments, "-o", "json")).stdout)


def kubectl_path() -> str:
    """Return the kubectl of the development environment, or the machine's."""
    beside = Path(sys.executable).parent / "kubectl"
    return str(beside) if beside.exists() else "kubectl"
