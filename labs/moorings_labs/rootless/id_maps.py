"""The IDs of the user namespace: the user is root, and the subordinate IDs follow from 1, as in Podman.

Sources: subuid(5), newuidmap(1), and shadow's src/getsubids.c.
"""

import os
import pwd
import re
import shutil
from pathlib import Path

from moorings_core.base import programs

FILES = {"newuidmap": Path("/etc/subuid"), "newgidmap": Path("/etc/subgid")}
COUNT = 65536
"""Images use IDs up to 65535"""
FIRST = 100_000


def user_name() -> str:
    """Return the user's name, or the ID of one without an account."""
    try:
        return pwd.getpwuid(os.geteuid()).pw_name
    except KeyError:
        return str(os.geteuid())


def missing_program() -> str:
    """Return which of the setuid helpers is missing, or ""."""
    return next((f"{name} is not installed" for name in FILES if not shutil.which(name)), "")


def missing_range() -> str:
    """Return which file gives the user too few IDs, or ""."""
    return next((f"{file} has no range of {COUNT} IDs for {user_name()}" for program, file in FILES.items() if not _own_range(program)), "")


def free_range() -> range:
    """Return IDs that no user has."""
    start = max([FIRST, *(ids.stop for file in FILES.values() for _, ids in _entries(file))])
    return range(start, start + COUNT)


def write(pid: int) -> None:
    """Map the IDs of a process' new user namespace. Raises OSError."""
    for program, own in zip(FILES, (os.geteuid(), os.getegid()), strict=True):
        ids = _own_range(program)
        programs.run([program, *map(str, (pid, 0, own, 1, 1, ids.start, len(ids)))], timeout=programs.GENEROUS_SECONDS)


def _own_range(program: str) -> range:
    names = (user_name(), str(os.geteuid()))
    ranges = [*_delegated(program), *(ids for owner, ids in _entries(FILES[program]) if owner in names)]
    return next((ids for ids in ranges if len(ids) >= COUNT), range(0))


def _delegated(program: str) -> list[range]:
    """Ask the source that nsswitch.conf names, such as FreeIPA, as the helpers themselves do."""
    if not shutil.which("getsubids"):
        return []
    command = ["getsubids", *(["-g"] if program == "newgidmap" else []), user_name()]
    output = programs.run(command, check=False, timeout=programs.GENEROUS_SECONDS).stdout
    return [range(int(start), int(start) + int(count)) for start, count in re.findall(r" (\d+) (\d+)$", output, re.MULTILINE)]


def _entries(file: Path) -> list[tuple[str, range]]:
    entries = []
    for line in file.read_text(errors="replace").splitlines() if os.access(file, os.R_OK) else ():
        match line.strip().split(":"):
            case [owner, start, count] if start.isdecimal() and count.isdecimal():
                entries.append((owner, range(int(start), int(start) + int(count))))
    return entries
