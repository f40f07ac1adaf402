"""A busybox that runs without libraries."""

from pathlib import Path

from moorings_labs.host import busybox

UNPACKED = Path(__file__).parents[2] / "build/bin/busybox"
"""Set-up puts it there where the machine's own is dynamic"""


def static_busybox() -> Path:
    return UNPACKED if UNPACKED.exists() else busybox.PATH
