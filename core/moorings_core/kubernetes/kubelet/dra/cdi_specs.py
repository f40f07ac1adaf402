"""Finds the edits of CDI devices in the spec files that drivers write. Blocks.

Source: the Container Device Interface (CDI), specs-go 1.1.0, for the fields. The directories are the defaults of containerd and CRI-O.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from pathlib import Path

import yaml

from moorings_core.base.limits import MAX_CDI_SPEC_BYTES
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object

DIRECTORIES = (Path("/etc/cdi"), Path("/var/run/cdi"))
"""A device of a later directory hides that of an earlier one."""
Definition = tuple[Path, Object, Object]
"""A device's file, the edits for all devices of that file, and its own"""


class CdiError(MooringsError):
    """A container can't have its CDI devices; the text goes into its wait reason."""


def edits_of(names: Sequence[str], directories: Sequence[Path]) -> list[tuple[str, Object]]:
    """Return (device, containerEdits) in the order to apply them: those of a whole file once, before its first device. Raises CdiError."""
    known: dict[str, list[Definition]] = {}
    problems: list[str] = []
    for directory in directories:
        known |= _definitions(directory, problems)
    if missing := [name for name in names if name not in known]:
        unread = f"; unreadable: {'; '.join(problems[:3])}" if problems else ""
        raise CdiError(f"unresolvable CDI devices {', '.join(missing)}: not in {' or '.join(map(str, directories))}{unread}")
    return list(_in_order(names, known))


def _in_order(names: Sequence[str], known: dict[str, list[Definition]]) -> Iterator[tuple[str, Object]]:
    files: set[Path] = set()
    for name in names:
        (file, common, own), *others = known[name]
        if others:
            raise CdiError(f"CDI device {name} is defined twice: in {file} and {others[0][0]}")
        if file not in files:
            files.add(file)
            yield name, common
        yield name, own


def _definitions(directory: Path, problems: list[str]) -> dict[str, list[Definition]]:
    """A bad file of one driver does not hide the devices of another."""
    found: dict[str, list[Definition]] = {}
    for file in sorted(path for path in directory.glob("*") if path.suffix in (".json", ".yaml") and path.is_file()):
        try:
            spec = _read(file)
            devices = [(f"{spec['kind']}={device['name']}", device.get("containerEdits") or {}) for device in spec["devices"]]
        except (OSError, ValueError, KeyError, TypeError, RecursionError, yaml.YAMLError) as error:
            problems.append(f"{file}: {type(error).__name__}: {str(error)[:200]}")
            continue
        for name, edits in devices:
            found.setdefault(name, []).append((file, spec.get("containerEdits") or {}, edits))
    return found


def _read(file: Path) -> Object:
    with file.open("rb") as opened:
        data = opened.read(MAX_CDI_SPEC_BYTES + 1)
    if len(data) > MAX_CDI_SPEC_BYTES:
        raise ValueError(f"larger than {MAX_CDI_SPEC_BYTES} bytes")
    spec: Object = json.loads(data) if file.suffix == ".json" else yaml.safe_load(data)
    return spec
