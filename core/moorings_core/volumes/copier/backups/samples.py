"""Restores a few random files of a new backup, and compares them with the volume."""

from __future__ import annotations

import hashlib
import os
import random
import stat
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from typing import NamedTuple

from . import catalog, sandbox
from .restic import Call
from .session import Session

FILES = 5
SEARCHES = 50
MAX_DEPTH = 32
COMPARED_BYTES = 16 << 20
"""Of each file. They are read while pods are paused"""
Names = tuple[str, ...]
"""A path below the volume's root; empty for a block volume"""


class Fingerprint(NamedTuple):
    """The state of a file."""

    changed: int
    digest: bytes


class _Enough(Exception):
    """Ends restic when the compared part of a file has arrived."""


def choose(root: str) -> list[Names]:
    """Return some files of a mounted volume, or the device."""
    if not os.path.isdir(root):
        return [()]
    found = filter(None, (_random_file(root) for _ in range(SEARCHES)))
    return list(dict.fromkeys(found))[:FILES]


def fingerprints(root: str, files: Sequence[Names]) -> set[tuple[Names, Fingerprint]]:
    """Return the state of those files that still exist."""
    states = set()
    for names in files:
        with suppress(OSError), _opened(root, names) as descriptor:
            digest = hashlib.sha256(os.pread(descriptor, COMPARED_BYTES, 0)).digest()
            states.add((names, Fingerprint(os.fstat(descriptor).st_ctime_ns, digest)))
    return states


def is_restored(session: Session, backup: str, names: Names, expected: Fingerprint) -> bool:
    """Whether a file comes out of a backup as it was in the volume."""
    content = bytearray()

    def take(data: bytes) -> None:
        content.extend(data)
        if len(content) >= COMPARED_BYTES:
            raise _Enough

    path = "/".join((sandbox.DATA, *names)) if names else f"/{catalog.DEVICE_FILE}"
    with suppress(_Enough):
        if session.restic.run(Call(["dump", "--no-lock", backup, path], on_data=take), [1]):
            return False
    return hashlib.sha256(content[:COMPARED_BYTES]).digest() == expected.digest


def _random_file(root: str) -> Names:
    names: Names = ()
    with suppress(OSError):
        for _ in range(MAX_DEPTH):
            with _opened(root, names) as directory:
                if not (entries := os.listdir(directory)):
                    break
                names = (*names, random.choice(entries))
                mode = os.lstat(names[-1], dir_fd=directory).st_mode
            if not stat.S_ISDIR(mode):
                return names if stat.S_ISREG(mode) else ()
    return ()


@contextmanager
def _opened(root: str, names: Names) -> Iterator[int]:
    """Pods can replace any name with a link or a pipe at any time."""
    with ExitStack() as stack:
        descriptor = os.open(root, os.O_RDONLY)
        stack.callback(os.close, descriptor)
        for name in names:
            descriptor = os.open(name, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK, dir_fd=descriptor)
            stack.callback(os.close, descriptor)
        yield descriptor
