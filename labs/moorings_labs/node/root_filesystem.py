"""Builds a node's root: an overlay on each file system of the machine, so that the node reads their files and keeps its writes.

Part of `node_init`, and like it imports nothing of moorings. `root_plan` says what to mount.
Source: the kernel's Documentation/filesystems/overlayfs.rst; pivot_root(2), mount_namespaces(7).
"""

from __future__ import annotations

import ctypes
import os
import select
import stat
import sys

TYPE_CHECKING = False
if TYPE_CHECKING:
    from .root_plan import Bind, Layer, RootPlan

MS_RDONLY = 1
MS_REMOUNT = 32
MS_BIND = 4096
MS_REC = 16384
MNT_DETACH = 2
RESTRICTIONS = os.ST_NOSUID | os.ST_NODEV | os.ST_NOEXEC
MACHINE = "/.machine"
"""Where the machine's root is while the node's is built"""
OPTIONS = "index=off,metacopy=off,redirect_dir=off,xino=off"
"""With any of these, the lower layer must not change even between two mounts"""
IMAGE_BYTES = 64 << 30
_libc = ctypes.CDLL(None, use_errno=True)


def mount(source: str, target: str, kind: str, flags: int, data: str = "") -> None:
    """Call mount(2)."""
    _check(_libc.mount(os.fsencode(source), os.fsencode(target), kind.encode(), ctypes.c_ulong(flags), os.fsencode(data) or None), target)


def _check(result: int, path: str) -> None:
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), path)


class RootFilesystem:
    """The root of the node whose PID 1 this process is. Its parent must be in the machine's mount namespace."""

    def __init__(self, plan: RootPlan) -> None:
        self._plan = plan
        self._disk = f"{plan['directory']}/layers"
        self._memory = f"{plan['directory']}/memory"
        self._overlays: dict[str, int] = {}
        self._layers: list[Layer] = []
        self._resolv_conf = b""
        with open("/proc/self/stat") as status:  # still the machine's /proc; getppid(2) is 0 across PID namespaces
            holder = status.read().rpartition(")")[2].split()[1]
        self._machine_mounts = os.open(f"/proc/{holder}/mountinfo", os.O_RDONLY)
        self.machine_namespace = os.open(f"/proc/{holder}/ns/mnt", os.O_RDONLY)

    def enter(self) -> None:
        """Replace the root of this mount namespace, whose mounts must be private."""
        umask = os.umask(0o022)
        self._pivot()
        for layer in self._plan["layers"][1:]:
            try:
                self._add(layer)
            except OSError as error:
                sys.stderr.write(f"the machine's {layer['path']} is left out: {error}\n")
        for kind, path in self._plan["fresh"]:
            os.makedirs(path, exist_ok=True)
            mount(kind, path, kind, 0, "mode=0755" if kind == "tmpfs" else "")
        for path, target in self._plan["links"].items():
            os.symlink(target, path)
        for path, text in self._plan["files"].items():
            _write(path, text.encode())
        for bind in self._plan["binds"]:
            _bind(bind)
        _check(_libc.umount2(MACHINE.encode(), MNT_DETACH), MACHINE)
        os.umask(umask)
        self._follow_unmounts()
        if os.path.isdir(self._plan["working_directory"]):
            os.chdir(self._plan["working_directory"])  # the cluster file may have relative paths

    def refresh(self) -> None:
        """Follow the machine. An overlay keeps every lookup, failed ones too, until a remount. Source: fs/super.c, reconfigure_super."""
        if select.select([], [], [self._machine_mounts], 0)[2]:
            self._follow_unmounts()
        for descriptor in self._overlays.values():
            _libc.mount(b"", b"/proc/self/fd/%d" % descriptor, b"", ctypes.c_ulong(MS_REMOUNT), None)
        if not self._plan["resolv_conf"]:
            return
        try:
            with open(self._plan["resolv_conf"], "rb") as file:
                content = file.read()
            if content != self._resolv_conf:
                _write("/etc/resolv.conf", content)
                self._resolv_conf = content
        except OSError:
            pass  # the node's disk may be full or failing; the next call tries again

    def _pivot(self) -> None:
        mount("tmpfs", self._memory, "tmpfs", 0, "mode=0700")
        root = f"{self._memory}/root"
        os.mkdir(root)
        try:
            self._overlay(self._plan["layers"][0], "", root)
        except OSError as error:  # the directory is on an overlay itself, or Linux is older than 5.13
            sys.stderr.write(f"{self._disk} can't hold the upper layer of /: {error}\n")
            self._replace_disk()
            self._overlay(self._plan["layers"][0], "", root)
        os.makedirs(root + MACHINE, exist_ok=True)
        _check(_libc.pivot_root(os.fsencode(root), os.fsencode(root + MACHINE)), root)
        os.chdir("/")

    def _replace_disk(self) -> None:
        """The loop device ends with the node's mounts. Source: mount(8), "Loop-device support"."""
        script = """PATH=$PATH:/usr/sbin:/sbin
        [ -e "$1.img" ] || { truncate -s "$2" "$1.new"; mkfs.ext4 -qF -J size=16 "$1.new"; mv "$1.new" "$1.img"; }
        mount -n -o loop,noinit_itable "$1.img" "$1"
        """
        if "rootless" in self._plan or os.spawnlp(os.P_WAIT, "sh", "sh", "-ec", script, "sh", self._disk, str(IMAGE_BYTES)) != 0:
            sys.stderr.write("no loop device either: changes to the node's files are kept in memory, until it is powered off\n")
            mount("tmpfs", self._disk, "tmpfs", 0, "mode=0700")

    def _add(self, layer: Layer) -> None:
        path = layer["path"]
        try:
            self._overlay(layer, MACHINE, path)
        except OSError:  # a single file, or a file system such as vfat
            if self._absent_in(layer):
                raise
            _bind({"source": path, "target": path, "read_only": True, "recursive": False})
        self._layers.append(layer)

    def _overlay(self, layer: Layer, machine: str, target: str) -> None:
        lower = machine + layer["path"]
        rootless = self._plan.get("rootless")
        if rootless and layer["path"] == "/":
            lower = rootless["skeleton"]
        status = os.stat(f"{lower}/.")
        place = f"{machine}{self._memory if layer['is_volatile'] else self._disk}/{layer['name']}"
        upper = f"{place}/upper"
        work = f"{place}/work"
        if not os.path.isdir(work):
            os.makedirs(upper, exist_ok=True)
            if not rootless:
                os.chown(upper, status.st_uid, status.st_gid)
            os.chmod(upper, status.st_mode)
            for path in self._absent_in(layer):
                _white_out(lower, upper, path)
            os.mkdir(work)
        options = f"lowerdir={_escaped(lower)},upperdir={_escaped(upper)},workdir={_escaped(work)},{OPTIONS}"
        if rootless:
            options = options.replace("redirect_dir=off", "userxattr")  # which implies it; Linux 6.1 refuses both together
            if layer["path"] != "/":
                _take_over(lower, upper, _below(layer, rootless["directories"]), _below(layer, rootless["files"]))
        mount(self._plan["source"], target, "overlay", 0, options)
        self._overlays[layer["path"]] = os.open(target, os.O_PATH)

    def _absent_in(self, layer: Layer) -> list[str]:
        """Return the paths to hide, relative to a layer."""
        return _below(layer, self._plan.get("absent", []))

    def _follow_unmounts(self) -> None:
        """An overlay would keep the device busy that the machine has unmounted."""
        with open(self._machine_mounts, "rb", closefd=False) as table:
            table.seek(0)
            devices = {line.split()[2].decode() for line in table}
        for layer in reversed(self._layers.copy()):
            if layer["device"] not in devices:
                self._layers.remove(layer)
                if layer["path"] in self._overlays:
                    os.close(self._overlays.pop(layer["path"]))
                _libc.umount2(os.fsencode(layer["path"]), MNT_DETACH)


def _below(layer: Layer, paths: list[str]) -> list[str]:
    prefix = layer["path"].rstrip("/") + "/"
    return sorted(path.removeprefix(prefix) for path in paths if path.startswith(prefix))


def _take_over(lower: str, upper: str, directories: list[str], files: list[str]) -> None:
    """Create paths in the upper layer, whose owner counts. A directory that the user can't read hides the machine's."""
    for directory in directories:
        path = ""
        for name in directory.split("/"):
            path += f"/{name}"
            if os.path.islink(lower + path):
                break
            if not os.path.lexists(upper + path):
                os.mkdir(upper + path)
                if os.access(lower + path, os.X_OK):
                    os.chmod(upper + path, os.stat(lower + path).st_mode)
                elif os.path.exists(lower + path):
                    os.setxattr(upper + path, "user.overlay.opaque", b"y")
    for file in files:
        if not os.path.lexists(f"{upper}/{file}"):
            os.mknod(f"{upper}/{file}", 0o644)


def _white_out(lower: str, upper: str, path: str) -> None:
    """Hide a path of the lower layer, also one that appears later. Source: overlayfs.rst, "whiteouts and opaque directories"."""
    name, _, rest = path.partition("/")
    lower = f"{lower}/{name}"
    upper = f"{upper}/{name}"
    if not os.path.lexists(upper):
        if rest and os.path.isdir(lower):
            status = os.stat(lower)
            os.mkdir(upper)
            os.chown(upper, status.st_uid, status.st_gid)
            os.chmod(upper, status.st_mode)
        else:
            os.mknod(upper, stat.S_IFCHR, 0)
    if rest and os.path.isdir(upper):
        _white_out(lower, upper, rest)


def _escaped(path: str) -> str:
    return path.replace("\\", "\\\\").replace(",", "\\,").replace(":", "\\:")


def _bind(bind: Bind) -> None:
    source = MACHINE + bind["source"]
    target = bind["target"]
    if os.path.isdir(source):
        os.makedirs(target, exist_ok=True)
    elif not os.path.exists(target):
        os.makedirs(os.path.dirname(target), exist_ok=True)
        os.mknod(target)
    mount(source, target, "", MS_BIND | (MS_REC if bind["recursive"] else 0))
    if bind.get("unrestricted") and os.statvfs(target).f_flag & RESTRICTIONS:
        _libc.mount(b"", os.fsencode(target), b"", ctypes.c_ulong(MS_BIND | MS_REMOUNT), None)  # a user namespace may not
    if bind["read_only"]:
        try:
            mount("", target, "", MS_BIND | MS_REMOUNT | MS_RDONLY)
        except PermissionError:  # a user namespace can't lift the restrictions that it has inherited
            locked = os.statvfs(target).f_flag & RESTRICTIONS
            mount("", target, "", MS_BIND | MS_REMOUNT | MS_RDONLY | locked)


def _write(path: str, content: bytes) -> None:
    """Write only what differs: a node with a full disk has to start, too."""
    if os.path.islink(path):
        os.unlink(path)
    elif os.path.exists(path):
        with open(path, "rb") as present:
            if present.read() == content:
                return
    with open(path, "wb") as file:
        file.write(content)
    os.chmod(path, 0o644)
