"""File systems of one test on loop devices, and all that a copy of a tree has to keep."""

import hashlib
import os
import stat
import subprocess
from contextlib import contextmanager
from pathlib import Path

from moorings_core.kernel import loop_devices


@contextmanager
def loop_device(file: Path, mebibytes: int):
    """Yield the path of a device on a new file."""
    with file.open("wb") as made:
        made.truncate(mebibytes << 20)
    device = loop_devices.attach(file, direct_io=False, name=file.name, discard=True).path
    try:
        yield device
    finally:
        subprocess.run(["losetup", "--detach", device], check=True)
        file.unlink()


@contextmanager
def filesystem(path: Path, fs_type: str, mebibytes: int = 400, options: str = "defaults"):
    """Mount a new file system on path."""
    path.mkdir()
    with loop_device(path.with_suffix(".img"), mebibytes) as device:
        subprocess.run([f"mkfs.{fs_type}", "-q", *(["-b", "4096"] if fs_type == "ext4" else []), device], check=True, capture_output=True)
        subprocess.run(["mount", "-o", options, device, str(path)], check=True)
        try:
            yield path
        finally:
            subprocess.run(["umount", "--lazy", str(path)], check=True)


def described(root: Path) -> dict:
    """Return every file but sockets with its attributes, its content and its first name; read without the code under test."""
    found, first = {}, {}
    for path in sorted([root, *(Path(top, name) for top, directories, files in os.walk(root) for name in (*directories, *files))]):
        status, name = path.lstat(), str(path.relative_to(root))
        if stat.S_ISSOCK(status.st_mode):
            continue
        content = os.readlink(path) if path.is_symlink() else hashlib.md5(path.read_bytes()).hexdigest() if path.is_file() else None
        names = [each for each in os.listxattr(path, follow_symlinks=False) if not each.startswith("trusted.SGI_")]
        extended = {each: os.getxattr(path, each, follow_symlinks=False) for each in names}
        owner = oct(status.st_mode), status.st_uid, status.st_gid
        found[name] = (owner, status.st_mtime_ns, status.st_rdev, content, extended, first.setdefault(status.st_ino, name))
    return found
