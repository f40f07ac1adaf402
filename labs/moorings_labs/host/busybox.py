"""This machine's busybox, from which the base images are built.

A dynamically linked one is copied with its libraries: most Debian machines have one, and busybox-static would replace it.
"""

from __future__ import annotations

import os
import re
from pathlib import Path

from moorings_core import programs

from . import host_packages

USUAL_PATH = Path("/bin/busybox")
PATH = USUAL_PATH if USUAL_PATH.exists() else Path(programs.find("busybox") or USUAL_PATH)


def problem(program: Path) -> str:
    """Return why no image can be built from a busybox, or ""."""
    if not program.exists():
        return f"busybox is not installed ({host_packages.hint('busybox-static')})"
    if missing := re.findall(r"(\S+) => not found", _linkage(program)):
        return f"{program} is not static, and its libraries are missing: {', '.join(missing)}"
    return ""


def libraries(program: Path) -> dict[str, Path]:
    """Return the loader and shared libraries of a program, by their path in an image; none for a static one."""
    return {path.lstrip("/"): Path(path) for path in re.findall(r"(?:^\s*|=> )(/\S+)", _linkage(program), re.MULTILINE)}


def _linkage(program: Path) -> str:
    """Run ldd(1), which fails for a static program, without the caller's LD_LIBRARY_PATH: containers will not have it."""
    return programs.run(["ldd", program], env={"PATH": os.defpath}, timeout=10, check=False).stdout
