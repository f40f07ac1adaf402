"""systemd as PID 1 with containerd as its service: what a host is that was set up as Kubernetes documents it.

It has namespaces of its own, and no units but those that are written here: Debian's empty /tmp, among other things. It runs in the
virtual machine of tests.vm alone, where nothing that is written stays.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import time
from pathlib import Path

from moorings_labs.image import golden_image, image_archive
from tests.vm import machine

SYSTEMD = Path("/lib/systemd/systemd")
SECONDS = 200.0
UNSHARE = ["unshare", "--net", "--mount", "--pid", "--fork", "--uts", "--ipc", "--cgroup", "--kill-child=SIGKILL"]
SCRIPT = """
set -e
mount --make-rprivate /
mount -t proc proc /proc
mount -t tmpfs -o mode=755 run /run
umount /sys/fs/cgroup 2>/dev/null || true
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mkdir -p /run/systemd/system
mount -t tmpfs units /etc/systemd/system
exec env -i container=test PATH="$PATH" SYSTEMD_UNIT_PATH="$1:/etc/systemd/system" \
    /lib/systemd/systemd --system --show-status=no --unit=default.target
"""
ALONE = "[Unit]\nDefaultDependencies=no\n"
SERVICE = """[Service]
ExecStart=/bin/sh -c 'exec containerd --config {configuration} --log-level warn >>{log} 2>&1'
Environment=PATH={path}
Delegate=yes
KillMode=process
"""


class SystemdMachine:
    """A machine with systemd and containerd, whose containers are systemd's scopes."""

    def __init__(self, root: Path) -> None:
        assert machine.is_inside(), "systemd is started in the virtual machine alone"
        self.root, self.socket = root, root / "containerd.sock"

    def start(self) -> None:
        """Start it and import the images."""
        units = self.root / "units"
        for directory in (units, self.root / "containerd", self.root / "agent", self.root / "logs"):
            directory.mkdir()
        text = golden_image.configuration(self.root / "containerd", self.root, self.root / "agent", self.root / "registries")
        assert "SystemdCgroup = false" in text
        configuration = self.root / "containerd.toml"
        configuration.write_text(text.replace("SystemdCgroup = false", "SystemdCgroup = true"))
        service = SERVICE.format(configuration=configuration, log=self.root / "containerd.log", path=os.environ["PATH"])
        (units / "containerd.service").write_text(ALONE + service)
        (units / "default.target").write_text(f"{ALONE}Wants=containerd.service\n")
        for target in ("sysinit", "basic", "multi-user", "network-online", "shutdown"):
            (units / f"{target}.target").write_text(ALONE)
        with (self.root / "systemd.log").open("wb") as log:
            command = [*UNSHARE, "sh", "-c", SCRIPT, "sh", str(units)]
            self._process = subprocess.Popen(command, start_new_session=True, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        image_archive.busybox_archive(self.root / "images.tar")
        self._import()

    def run(self, module: str, *words: str, seconds: float = SECONDS) -> dict[str, object]:
        """Run a module of this repository on the machine; return what it prints as JSON."""
        command = [*self._enter(), sys.executable, "-m", module, *words]
        done = subprocess.run(command, capture_output=True, text=True, timeout=seconds, check=False)
        assert done.returncode == 0, done.stderr + self._logs()
        found: dict[str, object] = json.loads(done.stdout)
        return found

    def close(self) -> None:
        """End it as a power cut does."""
        if first := self._first():
            os.kill(first, signal.SIGKILL)
        self._process.kill()
        self._process.wait(10)

    def _import(self) -> None:
        command = ["ctr", "--address", str(self.socket), "--namespace", "k8s.io", "images", "import", str(self.root / "images.tar")]
        end = time.monotonic() + SECONDS
        while (done := subprocess.run([*self._enter(), *command], capture_output=True, text=True, check=False)).returncode:
            assert time.monotonic() < end, done.stderr + self._logs()
            time.sleep(0.5)

    def _enter(self) -> list[str]:
        return [
            "nsenter",
            "--target",
            str(self._first() or self._process.pid),
            "--all",
            "--root",
            "--",
            "env",
            f"PYTHONPATH={machine.ROOT}",
        ]

    def _first(self) -> int:
        file = Path(f"/proc/{self._process.pid}/task/{self._process.pid}/children")
        return next((int(word) for word in file.read_text().split()), 0) if file.exists() else 0

    def _logs(self) -> str:
        return "".join(path.read_text()[-2000:] for path in self.root.glob("*.log"))
