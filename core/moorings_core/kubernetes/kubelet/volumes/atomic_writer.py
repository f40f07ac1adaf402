"""Atomic writer: replaces all files of a volume at once, by a new hidden directory and the link `..data`.

Readers that go through the links see all old files or all new ones. Source: upstream's atomic writer.
"""

import os
import shutil
import time
from collections.abc import Mapping
from pathlib import Path
from typing import NamedTuple

DATA = "..data"
NEXT = "..data_tmp"
DIRECTORY_MODE = 0o755
"""Containers run as any user, whatever the agent's umask is."""
# What the pod's fsGroup may do at least. Source: upstream's volume_linux.go, for volumes that are only read
GROUP_FILE = 0o440
GROUP_DIRECTORY = 0o2550


class File(NamedTuple):
    """A file's content, permission bits and owner; None: root."""

    content: bytes
    mode: int
    user: int | None = None


Payload = Mapping[str, File]
"""Files by relative path"""


def write(directory: Path, payload: Payload, group: int | None = None) -> bool:
    """Make a directory show exactly the payload; return whether anything changed. group owns all of it, if given."""
    directory.mkdir(parents=True, exist_ok=True)
    _open(directory, group)
    current = directory / DATA
    if current.exists() and read(current) == {name: f.content for name, f in payload.items()}:
        _link_names(directory, payload)  # a crash or a full disk may have come between the two steps
        return False
    old = directory / os.readlink(current) if current.is_symlink() else None
    fresh = directory / f"..{time.strftime('%Y_%m_%d_%H_%M_%S')}.{time.monotonic_ns() % 10**9:09d}"
    fresh.mkdir()
    for name, file in payload.items():
        _write_file(fresh / name, file, group)
    for made in (fresh, *(path for path in fresh.rglob("*") if path.is_dir())):
        _open(made, group)
    temporary = directory / NEXT
    temporary.unlink(missing_ok=True)
    temporary.symlink_to(fresh.name)
    temporary.rename(current)
    _link_names(directory, payload)
    if old is not None and old != fresh:
        shutil.rmtree(old, ignore_errors=True)
    return True


def read(directory: Path) -> dict[str, bytes]:
    """Return the files below a directory by relative path."""
    return {str(p.relative_to(directory)): p.read_bytes() for p in directory.rglob("*") if p.is_file()}


def _write_file(path: Path, file: File, group: int | None) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(file.content)
    os.chown(path, _or_same(file.user), _or_same(group))
    path.chmod(file.mode | (GROUP_FILE if group is not None else 0))


def _open(directory: Path, group: int | None) -> None:
    """Let every user enter a directory."""
    os.chown(directory, -1, _or_same(group))
    directory.chmod(DIRECTORY_MODE | (GROUP_DIRECTORY if group is not None else 0))


def _or_same(identity: int | None) -> int:
    """Return what chown(2) takes for an owner that stays."""
    return -1 if identity is None else identity


def _link_names(directory: Path, payload: Payload) -> None:
    names = {name.split("/")[0] for name in payload}
    for name in names:
        link = directory / name
        if not os.path.lexists(link):  # what else is there is what another volume is mounted on
            link.symlink_to(f"{DATA}/{name}")
    for entry in directory.iterdir():
        if entry.is_symlink() and entry.name not in names and not entry.name.startswith(".."):
            entry.unlink()
