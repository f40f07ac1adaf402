"""A bundle, and its file: a tar archive with bundle.json and the wheels."""

from __future__ import annotations

import hashlib
import io
import json
import shutil
import tarfile
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base import atomic_files, release

from .platforms import Platform
from .wheels import BundleError, Wheel

MANIFEST = "bundle.json"
REQUIREMENTS = "requirements.txt"
MAX_MANIFEST = 1 << 20
MAX_WHEEL = 1 << 30


@dataclass(frozen=True, slots=True)
class Bundle:
    """server_only: the names of the wheels that a host without a server does not get, such as a cloud's SDK."""

    wheels: tuple[Wheel, ...]
    server_only: frozenset[str]
    extras: frozenset[str]

    @property
    def release(self) -> str:
        """Its name on hosts: the version of moorings, and a hash of all wheels."""
        version = next(wheel.version for wheel in self.wheels if wheel.name == "moorings")
        return f"{version}-{hashlib.sha256(_requirements(self.wheels)).hexdigest()[:12]}"

    def runs_on(self, platform: Platform) -> bool:
        """Whether all of its wheels do."""
        return all(wheel.runs_on(platform) for wheel in self.wheels)

    def write_upload(self, path: Path, *, is_server: bool) -> None:
        """Write the archive that a host installs from: its wheels, and requirements.txt with their hashes. Raises OSError."""
        wheels = [wheel for wheel in self.wheels if is_server or wheel.name not in self.server_only]
        _write_archive(path, REQUIREMENTS, _requirements(wheels), wheels)

    def save(self, path: Path) -> None:
        """Write its file. Raises OSError."""
        manifest = {
            "format": release.FORMATS["bundle"],
            "sha256": {wheel.path.name: wheel.sha256 for wheel in self.wheels},
            "serverOnly": sorted(self.server_only),
            "extras": sorted(self.extras),
        }
        _write_archive(path, MANIFEST, json.dumps(manifest, indent=1).encode(), self.wheels)

    @classmethod
    def load(cls, path: Path, directory: Path) -> Bundle:
        """Unpack a file into a directory, and verify it. Raises BundleError, UnknownFormat, OSError."""
        try:
            with tarfile.open(path) as archive:
                manifest = json.loads(_extract(archive, MANIFEST, directory, MAX_MANIFEST).read_bytes())
                release.require_format("bundle", manifest["format"], path)
                wheels = tuple(Wheel.read(_extract(archive, name, directory, MAX_WHEEL)) for name in manifest["sha256"])
            if changed := [wheel.path.name for wheel in wheels if wheel.sha256 != manifest["sha256"][wheel.path.name]]:
                raise ValueError(f"{changed[0]} does not match its hash")
            if not any(wheel.name == "moorings" for wheel in wheels):
                raise ValueError("moorings is not in it")
            return cls(wheels, frozenset(manifest["serverOnly"]), frozenset(manifest["extras"]))
        except (tarfile.TarError, EOFError, BundleError, ValueError, LookupError, TypeError) as error:
            reason = str(error).partition("\n")[0]
            raise BundleError(f"{path} is damaged or not a bundle ({reason}): build one with `moorings cluster bundle`") from error


def _requirements(wheels: Sequence[Wheel]) -> bytes:
    return "".join(sorted(f"{wheel.name}=={wheel.version} --hash=sha256:{wheel.sha256}\n" for wheel in wheels)).encode()


def _write_archive(path: Path, name: str, content: bytes, wheels: Sequence[Wheel]) -> None:
    with atomic_files.replacing(path, 0o644) as target, tarfile.open(fileobj=target, mode="w") as archive:
        archive.addfile(_member(name, len(content)), io.BytesIO(content))
        for wheel in wheels:
            with wheel.path.open("rb") as file:
                archive.addfile(_member(wheel.path.name, wheel.path.stat().st_size), file)


def _member(name: str, size: int) -> tarfile.TarInfo:
    member = tarfile.TarInfo(name)
    member.size = size
    return member


def _extract(archive: tarfile.TarFile, name: str, directory: Path, limit: int) -> Path:
    member = archive.getmember(name)
    source = archive.extractfile(member) if member.isfile() and member.size <= limit and "/" not in name else None
    if source is None:
        raise ValueError(f"{name} is not a plain file of at most {limit >> 20} MiB")
    with (directory / name).open("wb") as target:
        shutil.copyfileobj(source, target)
    return directory / name
