"""containerd's snapshotter for labs: overlayfs, or `native` (copies) where the labs' directory can't hold an overlay's upper layer.

That is so where the directory is on an overlay itself, as in a container of a CI system. Source: the kernel's
Documentation/filesystems/overlayfs.rst; containerd's docs/snapshotters.
"""

import functools
import tempfile
from pathlib import Path

from moorings_core.base import programs
from moorings_labs import layout
from moorings_labs.rootless import mode as rootless

MOUNT_SECONDS = 10.0
OVERLAY = "overlayfs"
COPIES = "native"


def snapshotter() -> str:
    """Return containerd's name for the way that works in the labs' directory."""
    return COPIES if refusal(layout.root()) else OVERLAY


@functools.cache
def refusal(directory: Path) -> str:
    """Try to mount an overlay with its layers below a directory, which need not be there yet; return why it can't be, "" when it can."""
    place = next(path for path in (directory, *directory.parents) if path.exists())
    try:
        with tempfile.TemporaryDirectory(dir=place, prefix=".probe-") as scratch:
            lower, upper, work, merged = (Path(scratch, name) for name in ("lower", "upper", "work", "merged"))
            for path in (lower, upper, work, merged):
                path.mkdir()
            options = f"lowerdir={lower},upperdir={upper},workdir={work}"
            if rootless.is_active():
                options += ",userxattr"
            command = ["unshare", "--mount", "mount", "-t", "overlay", "overlay", "-o", options, str(merged)]
            done = programs.run(command, timeout=MOUNT_SECONDS, check=False)
    except programs.ProgramTimeout:
        raise  # a busy machine must not change the snapshotter
    except OSError as error:
        return f"{place} cannot be written to ({error.strerror})"
    return "" if done.returncode == 0 else f"{place} can't hold the upper layer of an overlay (is it on an overlay itself?)"
