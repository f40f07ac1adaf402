"""A real containerd in namespaces of its own, with the image that labs use: what the contract suite runs against."""

from __future__ import annotations

import json
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_core.base import patience
from moorings_labs.host import cgroups, oci_runtime
from moorings_labs.image import golden_image, image_archive
from moorings_labs.node.node_init import __file__ as INIT

START_SECONDS = 90.0
WHEN_LET = 'while [ -e "$0" ]; do sleep 0.05; done; exec "$@"'
UNSHARE = ["unshare", "--net", "--mount", "--pid", "--fork", "--uts", "--ipc", "--kill-child=SIGKILL", "--propagation", "private"]


class RuntimeProcess:
    """PID 1 of a node with nothing but containerd, which it starts again when that is killed."""

    def __init__(self, root: Path) -> None:
        self.name = f"moor-rt{os.getpid()}"
        self.root, self.run = root, Path("/run/moorings") / self.name
        self.socket = self.run / "containerd.sock"
        self.logs = root / "pods"
        self._held = root / "held"

    def start(self) -> None:
        """Start it and import the images."""
        for directory in (self.root / "containerd", self.root / "agent", self.logs, self.run):
            directory.mkdir(parents=True)
        configuration = self.root / "containerd.toml"
        registries = self.root / "registries"
        configuration.write_text(
            golden_image.configuration(self.root / "containerd", self.run, self.root / "agent", registries, oci_runtime.PLACE)
        )
        command = ["sh", "-c", WHEN_LET, str(self._held), "containerd", "--config", str(configuration), "--log-level", "warn"]
        child = {"name": "containerd", "command": command, "log": str(self.root / "containerd.log")}
        private = ["/run/containerd", "/var/lib/cni", "/run/cdi"]  # containerd uses these whatever its configuration says
        config = {"hostname": "node", "tmpfs": private, "binds": [[str(self.root), str(self.root)]], "sysctls": {}, "children": [child]}
        config |= {"fixed": oci_runtime.fixed(), "hidden": oci_runtime.hidden()}
        (self.root / "init.json").write_text(json.dumps(config))
        inside = [*UNSHARE, sys.executable, "-I", "-S", INIT, str(self.root / "init.json")]
        self._process = subprocess.Popen(cgroups.joined(cgroups.make(self.name, "node"), inside), start_new_session=True)
        image_archive.busybox_archive(self.root / "images.tar")
        self._import()

    def _import(self) -> None:
        command = ["ctr", "--address", str(self.socket), "--namespace", "k8s.io", "images", "import", str(self.root / "images.tar")]
        deadline = patience.Deadline(START_SECONDS)
        while (done := subprocess.run([*self._enter(), *command], capture_output=True, text=True, check=False)).returncode:
            assert not deadline.has_passed, done.stderr + (self.root / "containerd.log").read_text()[-2000:]
            time.sleep(0.05)

    def _enter(self) -> list[str]:
        return ["nsenter", "--target", str(self._first()), "--mount", "--net", "--pid", "--"] if self._first() else []

    def _first(self) -> int:
        return next(iter(_children(self._process.pid)), 0)

    def run_inside(self, *command: str) -> None:
        """Run a command where the runtime's streams are reached."""
        subprocess.run(["nsenter", "--target", str(self._first()), "--net", "--", "ip", "link", "set", "lo", "up"], check=True)
        subprocess.run(["nsenter", "--target", str(self._first()), "--net", "--", *command], check=True, timeout=60)

    def kill_runtime(self, by: int = signal.SIGKILL) -> None:
        """Kill containerd; PID 1 starts it again."""
        for child in _children(self._first()):
            if Path(f"/proc/{child}/comm").read_text().strip() == "containerd":
                os.kill(child, by)

    @contextmanager
    def stopped(self) -> Iterator[None]:
        """Stop containerd as its service manager does, and start it again after."""
        self._held.touch()
        try:
            self.kill_runtime(signal.SIGTERM)
            yield
        finally:
            self._held.unlink()

    def close(self) -> None:
        """Take everything away, as a power cut does."""
        if first := self._first():
            os.kill(first, signal.SIGKILL)
        self._process.kill()
        self._process.wait(10)
        cgroups.remove(self.name, "node")
        shutil.rmtree(self.run)


def _children(pid: int) -> list[int]:
    file = Path(f"/proc/{pid}/task/{pid}/children")
    return [int(word) for word in file.read_text().split()] if pid and file.exists() else []
