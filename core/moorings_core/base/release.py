"""This release: its version, and the version of each format that it stores.

Data without a format version has version 1: release 0.1.0 recorded one only in backups. A change that an earlier release can't read
increments the version, and comes with a migration from all earlier ones.
"""

from contextlib import suppress
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.ports.errors import MooringsError

VERSION = "0.6.0.dev0"
"""It also ends a node's kubeletVersion, so it has to be valid build metadata of Semantic Versioning"""
FIRST_VERSION = "0.1.0"
SECOND_VERSION = "0.2.0"
THIRD_VERSION = "0.3.0"
"""Its servers and agents report SECOND_VERSION, and are recognized by what else they report"""
FOURTH_VERSION = "0.4.0"
CLUSTER_FORMATS = dict.fromkeys(("sqlite", "etcd", "backup", "pki", "cni", "csi", "dra", "gateway"), 1)
"""What servers and agents store"""
LAB_FORMATS = {"lab": 2}
INSTALLER_FORMATS = dict.fromkeys(("bundle", "membership", "inventory", "recovery"), 1)
"""What `moorings cluster` stores"""
FORMATS = CLUSTER_FORMATS | LAB_FORMATS | INSTALLER_FORMATS
FORMAT_FILE = "format"
ON_DEMAND = {"csi": 2}
"""Versions that a directory gets only with the first data that needs them, so that others can still be downgraded. csi 2: encryption"""


class UnknownFormat(MooringsError):
    """Data was written by a later release; it is left as it is."""

    exit_code = 2


def require_format(name: str, found: object, where: object) -> None:
    """Raise UnknownFormat unless this release can read a format version. found: None for data without one."""
    newest = ON_DEMAND.get(name, FORMATS[name])
    if found is not None and str(found).strip() not in map(str, range(1, newest + 1)):
        known = f"moorings {VERSION} reads up to {newest}"
        raise UnknownFormat(f"{where} has the {name} format {str(found).strip()[:20]!r}, and {known}: install the release that wrote it")


def require_directory_format(name: str, directory: Path) -> None:
    """Check the version in a directory's file `format`, and write that file if there is none. Blocks. Raises UnknownFormat, OSError."""
    file = directory / FORMAT_FILE
    found = file.read_text(errors="replace").strip() if file.exists() else ""
    require_format(name, found or None, file)
    if not found:
        with suppress(OSError):  # data has to open on a full or read-only disk, too
            atomic_files.write(file, f"{FORMATS[name]}\n".encode())


def raise_directory_format(name: str, directory: Path) -> None:
    """Give a directory its version of ON_DEMAND, which earlier releases refuse to open. Blocks. Raises OSError."""
    atomic_files.write(directory / FORMAT_FILE, f"{ON_DEMAND[name]}\n".encode())
