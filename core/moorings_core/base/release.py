"""This release: its version, and the version of each format that it stores.

Data without a format version has version 1. A change of a format increments its version, and comes with a migration from all earlier
ones. Migrations only go forwards.
"""

from contextlib import suppress
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.ports.errors import MooringsError

VERSION = "0.6.0.dev0"
"""It also ends a node's kubeletVersion, so it has to be valid build metadata of Semantic Versioning"""
CLUSTER_FORMATS = dict.fromkeys(("sqlite", "etcd", "backup", "pki", "cni", "dra", "gateway"), 1) | {"csi": 2}
"""What servers and agents store. A pool of csi 2 may have encrypted volumes"""
LAB_FORMATS = {"lab": 2, "faults": 2}
INSTALLER_FORMATS = dict.fromkeys(("bundle", "membership", "inventory", "recovery"), 1)
"""What `moorings cluster` stores"""
FORMATS = CLUSTER_FORMATS | LAB_FORMATS | INSTALLER_FORMATS
FORMAT_FILE = "format"


class UnknownFormat(MooringsError):
    """Data was written by a later release; it is left as it is."""

    exit_code = 2


def require_format(name: str, found: object, where: object) -> None:
    """Raise UnknownFormat unless this release can read a format version. found: None for data without one."""
    newest = FORMATS[name]
    if found is not None and str(found).strip() not in map(str, range(1, newest + 1)):
        known = f"moorings {VERSION} reads up to {newest}"
        raise UnknownFormat(f"{where} has the {name} format {str(found).strip()[:20]!r}, and {known}: install the release that wrote it")


def require_directory_format(name: str, directory: Path) -> None:
    """Check the version in a directory's file `format`, and raise it to this release's. Blocks. Raises UnknownFormat, OSError."""
    file = directory / FORMAT_FILE
    found = file.read_text(errors="replace").strip() if file.exists() else ""
    require_format(name, found or None, file)
    if found != str(FORMATS[name]):
        with suppress(OSError):  # data has to open on a full or read-only disk, too
            atomic_files.write(file, f"{FORMATS[name]}\n".encode())
