"""The checkpoint: one file for each claim that drivers may have prepared, replaced atomically. Its functions block."""

import json
from dataclasses import asdict, dataclass
from pathlib import Path

from moorings_core.base import atomic_files, release
from moorings_core.kubernetes.kubelet import directories

from .plugin import DraError

FORMAT = "dra"


@dataclass(frozen=True, slots=True)
class Device:
    """A prepared device. requests: those of its claim that it serves; none stands for all."""

    driver: str
    pool: str
    name: str
    requests: tuple[str, ...]
    cdi_ids: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class ClaimState:
    """A claim on this node, with the uids of the pods that hold it. devices: None until all drivers have prepared it."""

    uid: str
    namespace: str
    name: str
    drivers: tuple[str, ...]
    pods: tuple[str, ...] = ()
    devices: tuple[Device, ...] | None = None


def read(directory: Path) -> list[ClaimState]:
    """Return all claims. Raises DraError, UnknownFormat, OSError."""
    return [_read(file) for file in sorted(directory.glob("*.json"))]


def write(directory: Path, claim: ClaimState) -> None:
    """Store a claim durably. Raises OSError."""
    if not directory.exists():
        directories.make(directory)
        atomic_files.sync_directory(directory.parent)
    atomic_files.write(directory / f"{claim.uid}.json", json.dumps({"format": release.FORMATS[FORMAT], **asdict(claim)}).encode())


def remove(directory: Path, claim: ClaimState) -> None:
    """Remove a claim durably. Raises OSError."""
    (directory / f"{claim.uid}.json").unlink(missing_ok=True)
    atomic_files.sync_directory(directory)


def _read(file: Path) -> ClaimState:
    try:
        found = json.loads(file.read_bytes())
        release.require_format(FORMAT, found["format"], file)
        devices = [Device(d["driver"], d["pool"], d["name"], tuple(d["requests"]), tuple(d["cdi_ids"])) for d in found["devices"] or ()]
        prepared = None if found["devices"] is None else tuple(devices)
        return ClaimState(found["uid"], found["namespace"], found["name"], tuple(found["drivers"]), tuple(found["pods"]), prepared)
    except (ValueError, KeyError, TypeError) as error:
        raise DraError(f"the checkpoint {file} is damaged ({error}): delete the pods of that claim, then the file") from error
