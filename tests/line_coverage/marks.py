"""Creates and collects the marks that `recorder` sets.

They are on a loop device, because a lab's node has an overlay as its root and would write to its own copy of a regular file.
Source: the kernel's Documentation/filesystems/overlayfs.rst, "Non-directories".
"""

from __future__ import annotations

import marshal
import mmap
import os
from collections.abc import Iterable
from pathlib import Path

from moorings_core.kernel import loop_devices

from . import recorder

IMAGE = "lines"
"""The device's file: a random label, then one byte for each line"""


def create(folder: Path, sources: Iterable[Path]) -> None:
    """Start with no line marked, also after an interrupted run."""
    label = os.urandom(16)
    offsets = {}
    size = len(label)
    for file in sources:
        offsets[str(file)] = size
        size += _slots(file)
    size += -size % mmap.PAGESIZE
    folder.mkdir(parents=True, exist_ok=True)
    image = folder / IMAGE
    _detach(image)
    image.unlink(missing_ok=True)  # a process of the earlier run may still write to it
    image.write_bytes(label.ljust(size, b"\0"))
    device = loop_devices.attach(image, direct_io=False, name=IMAGE).path
    (folder / recorder.INDEX).write_bytes(marshal.dumps((device, label, offsets)))


def collect(folder: Path) -> dict[str, list[int]]:
    """Return the marked lines of each source file, and release the device."""
    offsets, marks = recorder.open_marks(folder)
    with marks:
        lines = {file: [number for number in range(1, _slots(Path(file))) if marks[offset + number]] for file, offset in offsets.items()}
    _detach(folder / IMAGE)
    return lines


def _slots(file: Path) -> int:
    """Lines count from 1, and Python reports 0 for the start of a module."""
    return file.read_bytes().count(b"\n") + 2


def _detach(image: Path) -> None:
    if image.exists():
        loop_devices.detach(loop_devices.identity(image), IMAGE)
