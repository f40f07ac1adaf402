"""`moorings_labs.engine`: a lab, its life cycle and its status."""

from pathlib import Path

from moorings_labs.host.volume_loops import XFS_MAGIC
from moorings_labs.lab import Lab, LabError, LabTimeout, NoSuchLab, NoSuchNode
from moorings_labs.lab import find_lab as find
from moorings_labs.lifecycle import image_loading
from moorings_labs.lifecycle.image_loading import IMPORT_SECONDS
from moorings_labs.lifecycle.lab_lifecycle import POLL_SECONDS, check, down, power_off, ready, start, up
from moorings_labs.lifecycle.lab_status import STATUS_SECONDS, is_ready, status

__all__ = [
    "IMPORT_SECONDS",
    "POLL_SECONDS",
    "STATUS_SECONDS",
    "XFS_MAGIC",
    "Lab",
    "LabError",
    "LabTimeout",
    "NoSuchLab",
    "NoSuchNode",
    "check",
    "down",
    "find",
    "is_ready",
    "load_image",
    "power_off",
    "ready",
    "start",
    "status",
    "up",
]


async def load_image(lab: Lab, archive: Path) -> dict[str, bool]:
    """Import an image archive into every node that runs; return which nodes have it. Raises LabError, OSError."""
    with open(archive, "rb"):  # noqa: ASYNC230  `load` would take the name of a missing file for that of an image
        return await image_loading.load(lab, [str(archive)])
