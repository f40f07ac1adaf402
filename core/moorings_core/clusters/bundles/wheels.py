"""A wheel file. Source: the PyPA specification "Binary distribution format"."""

from __future__ import annotations

import hashlib
import os
import zipfile
from dataclasses import dataclass
from email.parser import BytesHeaderParser
from pathlib import Path

from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet
from packaging.tags import Tag
from packaging.utils import parse_wheel_filename

from moorings_core.ports.errors import MooringsError

from .platforms import Platform


class BundleError(MooringsError):
    """A bundle can't be built or read; the text says what to do."""


@dataclass(frozen=True, slots=True)
class Wheel:
    """name: normalized, as in "google-re2"."""

    path: Path
    name: str
    version: str
    tags: frozenset[Tag]
    sha256: str
    pythons: SpecifierSet
    requirements: tuple[Requirement, ...]

    @classmethod
    def read(cls, path: Path) -> Wheel:
        """Raises BundleError, OSError."""
        try:
            name, version, _, tags = parse_wheel_filename(path.name)
            with zipfile.ZipFile(path) as archive:
                (member,) = (file for file in archive.namelist() if file.endswith(".dist-info/METADATA") and file.count("/") == 1)
                metadata = BytesHeaderParser().parsebytes(archive.read(member))
            requirements = tuple(map(Requirement, metadata.get_all("Requires-Dist", ())))
            pythons = SpecifierSet(metadata.get("Requires-Python", ""))
        except (ValueError, zipfile.BadZipFile) as error:
            raise BundleError(f"{path} is not a valid wheel: {error}") from error
        with path.open("rb") as file:
            digest = hashlib.file_digest(file, "sha256").hexdigest()
        return cls(path, name, str(version), tags, digest, pythons, requirements)

    def runs_on(self, platform: Platform) -> bool:
        """Whether pip would install it there."""
        return platform.runs(self.tags) and f"{platform.python}.0" in self.pythons

    def dependencies(self, platform: Platform, extra: str) -> list[Requirement]:
        """Return what it requires on a platform with one of its extras, or with "" for none."""
        environment = platform.markers(extra)
        return [requirement for requirement in self.requirements if not requirement.marker or requirement.marker.evaluate(environment)]


def cache_directory() -> Path:
    """Return where wheels are kept between runs. Source: the XDG Base Directory Specification."""
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "moorings" / "wheels"
