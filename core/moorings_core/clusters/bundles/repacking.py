"""Makes wheels of installed packages, so that hosts get what runs here without a build tool or a package index.

Source: the PyPA specifications "Recording installed projects", "Binary distribution format" and "Direct URL Data Structure".
"""

from __future__ import annotations

import base64
import csv
import hashlib
import io
import json
import re
import zipfile
from collections.abc import Iterator, Mapping
from importlib.metadata import Distribution
from pathlib import Path

from packaging.tags import Tag, parse_tag
from packaging.utils import canonicalize_name

from moorings_core.base import atomic_files

from .wheels import BundleError, Wheel, cache_directory

OF_INSTALLER = ("INSTALLER", "RECORD", "REQUESTED", "direct_url.json", "uv_build.json", "uv_cache.json")
COMPRESSION_LEVEL = 3


def tags_of(distribution: Distribution) -> frozenset[Tag]:
    """Return the tags of the wheel that was installed; none if its files are not recorded, as with Debian's packages."""
    description = distribution.read_text("WHEEL") if distribution.read_text("RECORD") else ""
    return frozenset(tag for line in re.findall(r"^Tag: *(\S+)", description or "", re.MULTILINE) for tag in parse_tag(line))


def cached_wheel(distribution: Distribution) -> Wheel:
    """Return the wheel of an installed dependency. Raises BundleError, OSError."""
    files = _recorded_files(distribution)
    hashes = sorted(row for row in _record(distribution) if row[0] in files)
    directory = cache_directory() / hashlib.sha256(json.dumps(hashes).encode()).hexdigest()[:16]
    path = directory / _file_name(distribution)
    if not path.exists():
        _write(path, files)
    return Wheel.read(path)


def current_wheel(distribution: Distribution, directory: Path) -> Wheel:
    """Write the wheel of a package as it is now; for an editable installation that is its working tree. Raises BundleError, OSError."""
    if not tags_of(distribution):
        raise BundleError(f"{distribution.name} was installed without a list of its files: install it with pip or uv, or give --bundle")
    files = _recorded_files(distribution)
    if json.loads(distribution.read_text("direct_url.json") or "{}").get("dir_info", {}).get("editable"):
        path_files = [files.pop(name) for name in list(files) if name.endswith(".pth")]
        files.update(source for file in path_files for line in file.read_text().splitlines() for source in _sources(Path(line)))
    path = directory / _file_name(distribution)
    _write(path, files)
    return Wheel.read(path)


def _record(distribution: Distribution) -> list[list[str]]:
    return [row for row in csv.reader((distribution.read_text("RECORD") or "").splitlines()) if row]


def _recorded_files(distribution: Distribution) -> dict[str, Path]:
    """Scripts lie outside of site-packages; pip writes them again from the entry points."""
    files = {}
    for name, *_ in _record(distribution):
        directory, _, base = name.rpartition("/")
        is_generated = name.endswith(".pyc") or (directory.endswith(".dist-info") and base in OF_INSTALLER)
        if not is_generated and not name.startswith(("../", "/")):
            files[name] = Path(str(distribution.locate_file(name)))
    return files


def _sources(root: Path) -> Iterator[tuple[str, Path]]:
    for marker in root.glob("*/__init__.py"):
        for file in marker.parent.rglob("*"):
            parts = file.relative_to(root).parts
            if file.is_file() and not any(part.startswith(".") or part == "__pycache__" for part in parts):
                yield "/".join(parts), file


def _file_name(distribution: Distribution) -> str:
    tags = tags_of(distribution)
    fields = (".".join(sorted({getattr(tag, field) for tag in tags})) for field in ("interpreter", "abi", "platform"))
    return f"{canonicalize_name(distribution.name).replace('-', '_')}-{distribution.version}-{'-'.join(fields)}.whl"


def _write(path: Path, files: Mapping[str, Path]) -> None:
    """The same files give the same bytes, by which a host recognizes a release that it has already."""
    (metadata,) = (name for name in files if name.endswith(".dist-info/METADATA") and name.count("/") == 1)
    record_name = metadata.replace("METADATA", "RECORD")
    record = io.StringIO()
    rows = csv.writer(record, lineterminator="\n")
    with atomic_files.replacing(path, 0o644) as target, zipfile.ZipFile(target, "w") as archive:
        for name, file in sorted(files.items()):
            content = file.read_bytes()
            _add(archive, name, content, 0o755 if file.stat().st_mode & 0o100 else 0o644)
            digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
            rows.writerow((name, f"sha256={digest}", len(content)))
        rows.writerow((record_name, "", ""))
        _add(archive, record_name, record.getvalue().encode(), 0o644)


def _add(archive: zipfile.ZipFile, name: str, content: bytes, mode: int) -> None:
    member = zipfile.ZipInfo(name)
    member.external_attr = (0o100000 | mode) << 16
    archive.writestr(member, content, zipfile.ZIP_DEFLATED, COMPRESSION_LEVEL)
