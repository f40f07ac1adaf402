"""The root directory in which restic runs: the volume, the repository, a cache and libraries, and nothing else of the node.

Users control the content of volumes and repositories, so a symbolic link or a crafted backup must not lead restic to the node's files.
It also finds no credentials and no programs there. Source: mount_namespaces(7), setpriv(1), unshare(1).
"""

import os
import shutil
import socket
import ssl
from collections.abc import Sequence
from pathlib import Path

from moorings_core.base import programs
from moorings_core.kernel import mounts, namespaces
from moorings_core.kernel.mounts import MountFlag
from moorings_core.kernel.parent_death_signal import tied

from .job import JobFailed

DATA = "/data"
REPOSITORY = "/repository"
CACHE = "/cache"
AUTHORITY = "/etc/authority.pem"
LIBRARIES = ("/lib", "/lib64", "/usr/lib", "/usr/lib64")
RESOLVER_FILES = ("/etc/resolv.conf", "/etc/hosts")
CA_BUNDLES = ("/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt")
READING = ("dac_override",)
WRITING = (*READING, "chown", "fowner", "fsetid")
PRIVILEGED = (*WRITING, "mknod", "setfcap", "sys_admin")
"""Capabilities. The last two are needed to write security.* and trusted.* attributes, and sys_admin also to read trusted.*"""


class Sandbox:
    """Moves this process into mount and UTS namespaces of its own, which end with it. Raises OSError, JobFailed."""

    def __init__(self, scratch: Path, restic: str, hostname: str, authority: str) -> None:
        self._root = scratch / "root"
        self._root.mkdir(parents=True, exist_ok=True)
        namespaces.unshare(namespaces.CLONE_NEWNS | namespaces.CLONE_NEWUTS)
        mounts.set_propagation("/", MountFlag.SLAVE | MountFlag.RECURSIVE)  # the node's unmounts still arrive, so no volume stays busy
        socket.sethostname(hostname)
        mounts.mount("restic", self._root, "tmpfs", ["size=16m", "mode=755", "nosuid", "nodev"])
        for path in filter(os.path.isdir, LIBRARIES):
            self._bind(path, path, ["ro"])
        self._bind(restic, "/restic", ["ro"])
        self._bind(_installed("setpriv"), "/setpriv", ["ro"])
        self._copy_settings(authority)
        for path in (DATA, REPOSITORY):
            self._inside(path).mkdir()
        (scratch / "cache").mkdir(mode=0o700, exist_ok=True)
        self.add(str(scratch / "cache"), CACHE, is_writable=True)
        mounts.remount_bind(self._root, ["ro", "nosuid", "nodev"])

    def add(self, source: str, place: str, *, is_writable: bool) -> str:
        """Show a directory at DATA or REPOSITORY, and return that place as this process sees it."""
        self._bind(source, place, ["noexec"] if is_writable else ["noexec", "ro"])
        return str(self._inside(place))

    def command(self, arguments: Sequence[str], capabilities: Sequence[str], *, hides_processes: bool = False) -> list[str]:
        """Return the command that runs restic. hides_processes: it gets a PID namespace, in which it is the only process."""
        entry = [
            _installed("unshare"),
            f"--root={self._root}",
            f"--wd={CACHE}",
            *(["--pid", "--fork", "--kill-child"] if hides_processes else []),
        ]
        bounding_set = ",".join(["-all", *(f"+{name}" for name in capabilities)])
        return tied([*entry, "/setpriv", "--no-new-privs", "--inh-caps=-all", f"--bounding-set={bounding_set}", "/restic", *arguments])

    def _inside(self, place: str) -> Path:
        return self._root / place.lstrip("/")

    def _bind(self, source: str, place: str, options: Sequence[str]) -> None:
        target = self._inside(place)
        if os.path.isdir(source):
            target.mkdir(parents=True, exist_ok=True)
        else:
            target.touch()
        mounts.bind(source, target)
        mounts.remount_bind(target, ["nosuid", "nodev", *options])

    def _copy_settings(self, authority: str) -> None:
        self._inside(CA_BUNDLES[0]).parent.mkdir(parents=True)
        for path in filter(os.path.isfile, RESOLVER_FILES):
            shutil.copyfile(path, self._inside(path))
        if bundle := next(filter(os.path.isfile, (ssl.get_default_verify_paths().cafile or "", *CA_BUNDLES)), None):
            shutil.copyfile(bundle, self._inside(CA_BUNDLES[0]))
        self._inside(AUTHORITY).write_text(authority)


def _installed(name: str) -> str:
    path = programs.find(name)
    if path is None:
        raise JobFailed("ProgramMissing", f"{name} is not installed: install util-linux")
    return path
