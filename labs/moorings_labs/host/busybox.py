"""This machine's busybox, from which the base images are built.

A dynamically linked one is copied with its libraries: most Debian machines have one, and busybox-static would replace it.
"""

import os
import re
from collections.abc import Collection
from pathlib import Path

from moorings_core.base import programs

from . import host_packages

USUAL_PATH = Path("/bin/busybox")
PATH = USUAL_PATH if USUAL_PATH.exists() else Path(programs.find("busybox") or USUAL_PATH)


def problem(program: Path) -> str:
    """Return why no image can be built from a busybox, or ""."""
    if not program.exists():
        return f"busybox is not installed ({host_packages.hint('busybox-static')})"
    if missing := missing_libraries(program):
        return f"{program} is not static, and its libraries are missing: {', '.join(missing)}"
    return ""


def missing_libraries(program: Path) -> list[str]:
    """Return the names of the libraries that a program needs, and this machine lacks."""
    return re.findall(r"(\S+) => not found", _linkage(program))


def libraries(program: Path, *plugins: Path) -> dict[str, Path]:
    """Return the loader and shared libraries of a program, by their path in an image; none for a static one."""
    return {path.lstrip("/"): Path(path) for path in re.findall(r"(?:^\s+|=> )(/\S+)", _linkage(program, *plugins), re.MULTILINE)}


def without_applets(program: Path, hidden: Collection[str]) -> bytes:
    """Return a busybox that looks for some commands in PATH. In static builds, `sh` and `timeout` prefer applets to PATH.

    The names are one sorted table of C strings, in the order of `--list`. Each hidden name gets the next last letter, which keeps
    the order. A program without that table is returned as it is. Source: busybox, applets/applet_tables.c and libbb/appletlib.c.
    """
    names = programs.run([program, "--list"], timeout=programs.GENEROUS_SECONDS).stdout.split()
    renamed = [name[:-1] + chr(ord(name[-1]) + 1) if name in hidden else name for name in names]
    return program.read_bytes().replace("\0".join(names).encode(), "\0".join(renamed).encode())


def _linkage(*files: Path) -> str:
    """Run ldd(1), which fails for a static program, without the caller's LD_LIBRARY_PATH: containers will not have it."""
    return programs.run(["ldd", *files], env={"PATH": os.defpath}, timeout=programs.GENEROUS_SECONDS, check=False).stdout
