"""The record of a disk's claim. Volumes have no metadata, so it is in the names of empty volumes beside the disk:

    moorings-claim_DISK_VERSION_PART_PARTS_TEXT

The latest version that has all its parts counts. Earlier ones are deleted after it, so an interrupted change loses nothing.
The functions take a libvirt.virStoragePool.
"""

import hashlib
import re
import time
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from .disk_copies import volume_xml
from .disk_names import VolumeName

CREATED = "created"
"""A further field: when the first version was written. It stands in for the disk's creation time"""
PART_LENGTH = 200
"""A file's name has at most 255 bytes"""
_PART = re.compile(r"(\d+)_(\d+)_(\d+)_(.+)")


class Part(NamedTuple):
    """What the name of one such volume says."""

    version: int
    number: int
    total: int
    text: str


def read(files: Iterable[str], disk: VolumeName) -> dict[str, str]:
    """Return a disk's record from the names of the volumes in its pool."""
    parts = sorted(_parts(files, disk).values())
    for version in sorted({part.version for part in parts}, reverse=True):
        own = [part for part in parts if part.version == version]
        if len(own) == own[0].total:
            pairs = (pair.partition("=") for pair in "".join(part.text for part in own).split("+"))
            return {name: value for name, _, value in pairs}
    return {}


def write(pool: Any, disk: VolumeName, claim: Mapping[str, str]) -> None:
    """Replace a disk's record; an empty one removes it."""
    volumes = {volume.name(): volume for volume in pool.listAllVolumes()}
    if claim:
        present = read(volumes, disk)
        claim = {**claim, CREATED: present.get(CREATED) or str(int(time.time()))}
        if claim == present:
            return
    earlier = _parts(volumes, disk)
    version = max((part.version for part in earlier.values()), default=0) + 1
    text = "+".join(f"{name}={value}" for name, value in claim.items())
    starts = range(0, len(text), PART_LENGTH)
    for number, start in enumerate(starts):
        name = f"{_prefix(disk)}{version}_{number}_{len(starts)}_{text[start : start + PART_LENGTH]}"
        pool.createXML(volume_xml(name, 1, "raw"))
    for name in earlier:
        volumes[name].delete()


def _parts(files: Iterable[str], disk: VolumeName) -> dict[str, Part]:
    prefix = _prefix(disk)
    parts = {}
    for file in files:
        if file.startswith(prefix) and (match := _PART.fullmatch(file.removeprefix(prefix))):
            parts[file] = Part(int(match[1]), int(match[2]), int(match[3]), match[4])
    return parts


def _prefix(disk: VolumeName) -> str:
    return f"moorings-claim_{hashlib.sha256(str(disk).encode()).hexdigest()[:20]}_"
