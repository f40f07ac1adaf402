"""The records of a lab's faults: one file each, written before anything is changed. Reading needs no lock."""

import json
import re
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any, Literal

from moorings_core.base import atomic_files, release
from moorings_labs.lab import Lab, LabError

MAX_ENDED = 1000
"""Records of ended faults that a lab keeps"""
TargetType = Literal["node", "router", "switch", "rack", "link", "pods", "cloud"]
Phase = Literal["injecting", "active", "healing", "ended"]


@dataclass(frozen=True, slots=True)
class Options:
    """The options of all kinds, named as on the command line."""

    program: str = ""
    component: str = ""
    peer: str = ""
    one_way: bool = False
    percent: float = 0
    milliseconds: int = 0
    seconds: int = 0
    file: str = ""
    system: bool = False
    delay: str = ""
    jitter: str = ""
    rate: str = ""
    mtu: int = 0
    port: str = ""
    every: float = 0
    domain: str = ""
    answer: str = ""
    replica: str = ""
    share: str = ""
    clients: str = ""
    container: str = ""
    volume: str = ""
    drift: float = 0
    offset: str = ""

    @property
    def is_narrow(self) -> bool:
        """Whether the fault spares some of its target's traffic."""
        return bool(self.peer or self.port)

    def __str__(self) -> str:
        flags = {f"--{name.replace('_', '-')}": value for name, value in asdict(self).items() if value}
        return " ".join(flag if value is True else f"{flag}={value}" for flag, value in flags.items())


@dataclass(frozen=True, slots=True)
class Pod:
    """A running pod that a target selects. name: NAMESPACE/NAME; netns: a path, "" on its node's network."""

    name: str
    node: str
    uid: str
    netns: str
    cgroup: str
    """below the lab's"""
    port: str
    """the node's end of its veth, "" without one"""
    addresses: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class FaultRecord:
    """One fault. Times are seconds since the epoch."""

    id: str
    kind: str
    target: str
    """as the user typed it"""
    target_type: TargetType = "node"
    namespace: str = "default"
    """of the pods that target and peer select"""
    devices: tuple[str, ...] = ()
    nodes: tuple[str, ...] = ()
    """those of the devices that are nodes or hosts"""
    links: tuple[str, ...] = ()
    """only for faults of the network"""
    pods: tuple[Pod, ...] = ()
    peer_devices: tuple[str, ...] = ()
    peer_pods: tuple[Pod, ...] = ()
    options: Options = Options()
    started: float = 0
    expires: float | None = None
    ended: float | None = None
    owner: str = ""
    """the process with whose end the fault heals: its PID and start time"""
    hits: int = 0
    """up to a second old while the fault is active; `injection.current` counts now"""
    unit: str = ""
    phase: Phase = "injecting"
    reason: str = ""
    """why it ended"""
    problem: str = ""
    """why the last attempt to maintain or heal it failed"""
    boots: Mapping[str, str] = field(default_factory=dict)
    """the fault ends once none of these nodes is held by this process any more"""
    counters: Mapping[str, int] = field(default_factory=dict)
    """the last readings of `Kind.counters`"""
    notes: Mapping[str, str] = field(default_factory=dict)
    """what the kind needs to heal it"""
    peer_ranges: tuple[str, ...] = ()
    """the CIDRs of a peer that is given by addresses"""
    ports: tuple[str, ...] = ()
    """as packets have them, each [PROTOCOL/]FIRST[-LAST]"""
    application_hits: int = 0
    """the packets that its rules have taken, without the cluster's own"""
    is_paused: bool = False
    """whether a flapping fault is switched off at the moment"""
    next_switch: float = 0
    slot: int | None = None
    """which two bits of the packet mark it has on switches"""

    def __str__(self) -> str:
        return f"{self.id} {self.kind} {self.target} {self.options}".rstrip()

    @property
    def number(self) -> int:
        """Later faults have greater numbers."""
        return int(self.id[1:])


def active(lab: Lab) -> list[FaultRecord]:
    """Return the faults that have not ended, oldest first. Raises LabError."""
    return [fault for fault in _read(_files(lab, "active")) if not _file(lab, "ended", fault.id).exists()]


def history(lab: Lab) -> list[FaultRecord]:
    """Return active and ended faults, oldest first. Raises LabError."""
    faults = {fault.number: fault for folder in ("active", "ended") for fault in _read(_files(lab, folder))}
    return [faults[number] for number in sorted(faults)]


def find(lab: Lab, fault_id: str) -> FaultRecord | None:
    """Return the fault with an ID, active or ended. Raises LabError."""
    if not re.fullmatch(r"f[0-9]{1,18}", fault_id):
        return None
    faults = _read(_file(lab, folder, fault_id) for folder in ("active", "ended"))
    return faults[-1] if faults else None


def next_id(lab: Lab) -> str:
    """Return an ID that the lab has never used. Call it with the faults' lock."""
    return f"f{max(map(_number, [*_files(lab, 'active'), *_files(lab, 'ended')]), default=0) + 1}"


def save(lab: Lab, fault: FaultRecord) -> FaultRecord:
    """Write a record and return it. Call it with the faults' lock. Raises UnknownFormat."""
    release.require_directory_format("faults", lab.layout.root / "faults")
    file = _file(lab, "ended" if fault.phase == "ended" else "active", fault.id)
    atomic_files.write(file, json.dumps(asdict(fault)).encode())
    if fault.phase == "ended":
        _file(lab, "active", fault.id).unlink(missing_ok=True)
        for old_file in set(_files(lab, "ended")[:-MAX_ENDED]) - {file}:
            _file(lab, "active", old_file.stem).unlink(missing_ok=True)
            old_file.unlink()
    return fault


def _file(lab: Lab, folder: str, fault_id: str) -> Path:
    return lab.layout.root / "faults" / folder / f"{fault_id}.json"


def _files(lab: Lab, folder: str) -> list[Path]:
    return sorted((file for file in (lab.layout.root / "faults" / folder).glob("f*.json") if file.stem[1:].isdecimal()), key=_number)


def _number(file: Path) -> int:
    return int(file.stem[1:])


def _migrated(fields: dict[str, Any]) -> dict[str, Any]:
    """Return a record in the present format. Format 1 has some fields and options among its notes."""
    notes = fields["notes"]
    options = fields["options"] | notes.pop("later_options", {}) | notes.pop("pod_options", {})
    later_fields: dict[str, Any] = notes.pop("later_fields", {})
    return fields | later_fields | {"options": options}


def _read(files: Iterable[Path]) -> list[FaultRecord]:
    faults = []
    for file in files:
        try:
            fields = _migrated(json.loads(file.read_bytes()))
            fields |= {name: tuple(value) for name, value in fields.items() if isinstance(value, list)}
            for name in ("pods", "peer_pods"):
                fields[name] = tuple(Pod(**pod | {"addresses": tuple(pod["addresses"])}) for pod in fields[name])
            fields["options"] = Options(**fields["options"])
            faults.append(FaultRecord(**fields))
        except FileNotFoundError:
            continue  # it has ended meanwhile
        except (ValueError, LookupError, TypeError) as error:
            raise LabError(f"{file} is not the record of a fault ({error}): restore it, or take the lab down") from None
    return faults
