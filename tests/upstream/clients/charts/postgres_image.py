"""Debian's PostgreSQL as the image that CloudNativePG's operator starts: programs in PATH, their libraries, and its user."""

from __future__ import annotations

import platform
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from moorings_labs.image.image_archive import USERS, Image
from tests.support.shared_libraries import place_in_image

PACKAGES = Path(__file__).parents[4] / "build" / "postgresql"
VERSION = next((path.name for path in PACKAGES.glob("usr/lib/postgresql/*")), "")
HOME, SHARE, ZONES = f"usr/lib/postgresql/{VERSION}", f"usr/share/postgresql/{VERSION}", Path("/usr/share/zoneinfo")
UNUSED = {"llvmjit.so", "llvmjit_types.bc", "bitcode", "man", "right", "posix"}
USER = "postgres:x:26:26::/var/lib/postgresql:/bin/sh\n"
"""Source: CloudNativePG, "Container Image Requirements" and its default postgresUID"""


def image(name: str, directory: Path) -> Image:
    """Return the image; files that are made for it are written into a directory. Raises CalledProcessError."""
    if not (PACKAGES / HOME).exists():
        raise FileNotFoundError(f"{PACKAGES} is missing: `scripts/setup.sh tests` brings it")
    programs = sorted((PACKAGES / HOME / "bin").iterdir())
    files = {str(path.relative_to(PACKAGES)): path for top in (HOME, SHARE) for path in _below(PACKAGES / top)}
    files |= {str(path).lstrip("/"): path for path in _below(ZONES)}
    files |= libraries(programs)
    for program in programs:  # a program of PostgreSQL finds its share by where it is itself
        script = directory / program.name
        script.write_text(f'#!/bin/sh\nexec /{HOME}/bin/{program.name} "$@"\n')
        files[f"usr/local/bin/{program.name}"] = script
    (directory / "passwd").write_text(USERS + USER)
    return Image((name,), files=files | {"etc/passwd": directory / "passwd"})


def _below(root: Path) -> Iterator[Path]:
    return (path for path in root.rglob("*") if path.is_file() and not UNUSED & set(path.relative_to(root).parts))


def libraries(programs: list[Path]) -> dict[str, Path]:
    """Return the libraries of programs, by their place in the image: those of the packages, and this machine's."""
    own = PACKAGES / f"usr/lib/{platform.machine()}-linux-gnu"
    command = ["ldd", *map(str, programs)]
    told = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60, env={"LD_LIBRARY_PATH": str(own)}).stdout
    found = re.findall(r"(?:=> |^\s+)(/\S+) \(0x", told, re.MULTILINE)
    return {place_in_image(path.removeprefix(str(PACKAGES))): Path(path) for path in found}
