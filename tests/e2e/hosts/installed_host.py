"""A host for `moorings install`: private network, processes, /etc, /var/lib, /run and /srv, and a stand-in for systemctl."""

import os
import subprocess
from contextlib import contextmanager
from pathlib import Path

from moorings_labs.cluster import run

from .hosts import MOORINGS

INIT = """set -e
mkdir etc work; mount -t overlay -o lowerdir=/etc,upperdir=etc,workdir=work none /etc
for directory in /etc/moorings /etc/systemd/system /var/lib /run /srv; do mount --mkdir -t tmpfs none $directory; done
mkdir -p /run/systemd/system; ip link set lo up
echo up; read -r _
"""
SYSTEMCTL = """#!/bin/bash
case $1 in stop|restart) [ ! -e /run/pid ] || kill "$(cat /run/pid)"; flock /run/running rm -f /run/pid; esac
[ "$1" = restart ] || exit 0
$(sed -n 's/^ExecStart=/flock --no-fork \\/run\\/running /p' "/etc/systemd/system/$2") </dev/null >>/srv/log 2>&1 &
echo $! > /run/pid
"""


class InstalledHost:
    def __init__(self, pid: int, directory: Path) -> None:
        self._enter = ["nsenter", "-t", str(pid), "-m", "-n", "-p", "env", f"PATH={directory}:{os.environ['PATH']}", "HOME=/srv"]

    def shell(self, script: str, stdin: str = "") -> str:
        return run([*self._enter, "sh", "-ec", script], stdin=stdin, timeout=180).stdout

    def moorings(self, words: str, code: int = 0) -> str:
        """Run a verb, require its exit code, and return all that it prints."""
        done = run([*self._enter, *MOORINGS, *words.split()], check=False, timeout=180)
        assert done.returncode == code, done.stdout + done.stderr + self.shell("tail -20 /srv/log || true")
        return done.stdout + done.stderr


@contextmanager
def installed_host(directory: Path):
    (directory / "systemctl").write_text(SYSTEMCTL)
    (directory / "systemctl").chmod(0o755)
    command = ["unshare", "-m", "-n", "-p", "--mount-proc", "--kill-child", "--propagation", "private", "bash", "-c", INIT]
    with subprocess.Popen(command, cwd=directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as parent:
        assert parent.stdout.readline() == b"up\n"
        yield InstalledHost(int(Path(f"/proc/{parent.pid}/task/{parent.pid}/children").read_text()), directory)
