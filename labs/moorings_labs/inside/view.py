"""A view with a source's network and resolver, and otherwise the machine's files.

Mounts, unlike a patched `socket.getaddrinfo`, also reach C libraries and subprocesses. glibc notices a changed resolv.conf since 2.26,
and a changed nsswitch.conf since 2.33. Source: glibc's NEWS; mount_namespaces(7).
"""

import os
import tempfile
from contextlib import suppress
from pathlib import Path

from moorings_core.kernel import mounts, namespaces
from moorings_core.kernel.mounts import MountFlag
from moorings_core.kernel.thread_view import ThreadView
from moorings_labs import layout

NAME_SERVICES = Path("/etc/nsswitch.conf")
RESOLVER_SOCKETS = ("/var/run/nscd/socket", "/run/systemd/resolve/io.systemd.Resolve")
"""Unix sockets lead to the machine's resolver from any network namespace"""


def create(netns: str, resolv_conf: str, hosts: str) -> ThreadView:
    """Return a view with these contents of /etc/resolv.conf and /etc/hosts. Raises OSError."""
    files = {Path("/etc/resolv.conf"): resolv_conf, Path("/etc/hosts"): hosts}
    if NAME_SERVICES.exists():
        others = [line for line in NAME_SERVICES.read_text().splitlines() if not line.lstrip().startswith("hosts")]
        files[NAME_SERVICES] = "\n".join([*others, "hosts: files dns\n"])
    files |= {Path(socket): "" for socket in RESOLVER_SOCKETS if os.path.exists(socket)}
    return namespaces.call_in(netns, lambda: _with_files(files))


def _with_files(files: dict[Path, str]) -> ThreadView:
    namespaces.unshare(namespaces.CLONE_NEWNS)
    mounts.set_propagation("/", MountFlag.SLAVE | MountFlag.RECURSIVE)
    _release_disks()
    with tempfile.TemporaryDirectory(prefix="moorings-inside-") as folder:
        for target, text in files.items():
            source = Path(folder, target.name)
            source.write_text(text)
            source.chmod(0o644)
            mounts.cover(source, target)
    return ThreadView()


def _release_disks() -> None:
    """A copy of a node's mount would keep its disk busy during a power cut, or when its lab is removed."""
    labs = f"{layout.root().resolve()}/"
    for mount in reversed(mounts.mount_table("thread-self")):
        if mount.path.startswith(labs):
            with suppress(OSError):  # unmounted meanwhile
                mounts.unmount(mount.path, detach=True)
