"""Tells whether a running process has the code that is installed now. A version can't: it stays the same between releases.

A process holds an anonymous file whose name has the stamp of the code that it started with. The file ends with the process or at its
next execve, so it is never stale. Source: memfd_create(2), which says that /proc/PID/fd shows the name.
"""

import hashlib
import os
from collections.abc import Iterator
from contextlib import AbstractContextManager, suppress
from functools import cache
from importlib.util import find_spec
from pathlib import Path

from moorings_core.base.descriptors import closing_descriptor
from moorings_core.kernel import anonymous_files

PACKAGES = ("moorings_core", "moorings_cni", "moorings_proxy", "moorings_csi", "moorings_cloud", "moorings_gateway", "moorings_labs")
PREFIX = "moorings-code-"


def installed() -> str:
    """Return a stamp of the source files. As for Python's bytecode, a file with the same size and modification time is the same."""
    digest = hashlib.sha256()
    for package in PACKAGES:
        spec = find_spec(package)
        if spec and spec.origin:
            digest.update("\n".join(_sources(os.path.dirname(spec.origin))).encode())
    return digest.hexdigest()[:16]


def _sources(directory: str) -> Iterator[str]:
    for entry in sorted(os.scandir(directory), key=lambda entry: entry.name):
        if entry.is_dir() and entry.name != "__pycache__":
            yield from _sources(entry.path)
        elif entry.name.endswith(".py") and entry.is_file():
            yield f"{entry.name} {entry.stat().st_size} {entry.stat().st_mtime_ns}"


@cache
def loaded() -> str:
    """Return the stamp at the first call, which forked processes share."""
    return installed()


def mark_this_process() -> None:
    """Hold the file from now on. Call it as the program starts."""
    anonymous_files.create(PREFIX + loaded())


def mark_for_child() -> AbstractContextManager[int]:
    """Return the file's descriptor for a `with` block, to be passed to a process that is about to start."""
    return closing_descriptor(anonymous_files.create(PREFIX + installed()))


def of_process(pid: int) -> str:
    """Return the stamp of a process; "" if it has none, as while it is starting."""
    with suppress(OSError):
        for descriptor in Path(f"/proc/{pid}/fd").iterdir():
            with suppress(OSError):  # closed meanwhile
                name = os.readlink(descriptor)
                if name.startswith(f"/memfd:{PREFIX}"):
                    return name.removeprefix(f"/memfd:{PREFIX}").removesuffix(" (deleted)")
    return ""


def is_outdated(pid: int) -> bool:
    """Whether a process has other code than is installed; False for the ID 0."""
    return bool(pid) and of_process(pid) != installed()
