"""Removes a tree that pods have written, of any depth, without following links or entering other file systems.

With root_squash the server treats root as nobody, who may not empty other users' directories. Those are emptied with their owner's
user id, as the pod would do it. That changes the id of the whole process, so this runs only in `worker`. Source: exports(5).
"""

import errno
import os
import stat
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import TypeVar

from moorings_core.base.descriptors import opened

T = TypeVar("T")
_REFERENCE = os.O_PATH | os.O_DIRECTORY | os.O_NOFOLLOW


@dataclass(frozen=True, slots=True)
class _Level:
    name: str
    parent: os.stat_result
    subdirectories: list[str]


def remove_tree(parent: int, name: str) -> None:
    """Remove a directory below `parent` with all that it holds, if it exists. Raises OSError."""
    levels = [_Level("", os.fstat(parent), [name] if name in os.listdir(parent) else [])]
    current = os.dup(parent)
    try:
        while len(levels) > 1 or levels[0].subdirectories:
            if levels[-1].subdirectories:
                child = levels[-1].subdirectories.pop()
                above = os.fstat(current)
                current = _enter(current, child)
                if os.fstat(current).st_dev != above.st_dev:
                    raise OSError(errno.EXDEV, "another file system is mounted here", child)
                levels.append(_Level(child, above, _permitted(current, partial(_remove_files, current))))
                continue
            emptied = levels.pop()
            current = _enter(current, "..")
            if not os.path.samestat(os.fstat(current), emptied.parent):
                raise OSError(errno.EBUSY, "the directory was moved during its deletion", emptied.name)
            _permitted(current, partial(os.rmdir, emptied.name, dir_fd=current))
    finally:
        os.close(current)


def _enter(directory: int, name: str) -> int:
    """Exchange a descriptor for that of an entry: one is open at a time, however deep the tree is."""
    entered = _permitted(directory, partial(os.open, name, _REFERENCE, dir_fd=directory))
    os.close(directory)
    return entered


def _remove_files(directory: int) -> list[str]:
    """Remove all entries but directories, and return the names of those."""
    subdirectories = []
    with opened(".", os.O_RDONLY | os.O_DIRECTORY, dir_fd=directory) as readable, os.scandir(readable) as entries:
        for entry in entries:
            if entry.is_dir(follow_symlinks=False):
                subdirectories.append(entry.name)
                continue
            with suppress(FileNotFoundError):
                os.unlink(entry.name, dir_fd=directory)
    return subdirectories


def _permitted(directory: int, action: Callable[[], T]) -> T:
    """Do something in a directory; if that is refused, do it as the directory's owner, with the owner's full rights."""
    try:
        return action()
    except PermissionError:
        status = os.fstat(directory)
    user = os.geteuid()
    os.seteuid(status.st_uid)
    try:
        if status.st_mode & stat.S_IRWXU != stat.S_IRWXU:
            os.chmod(f"/proc/self/fd/{directory}", stat.S_IMODE(status.st_mode) | stat.S_IRWXU)
        return action()
    finally:
        os.seteuid(user)
