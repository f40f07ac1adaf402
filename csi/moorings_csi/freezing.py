"""Freezes file systems so that they are thawed even if the driver is killed and never returns. Source: fsfreeze(8)."""

import subprocess
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager

from moorings_core.base import programs
from moorings_core.kernel import filesystems

GUARD = 'read -r _ || for path; do "$0" --unfreeze "$path"; done'
"""Its input ends without a line only when the driver has died"""


@contextmanager
def frozen(mount_points: Sequence[str]) -> Iterator[Sequence[str]]:
    """Block all writers for the body, and yield the mount points that nothing else had frozen already. Raises OSError."""
    with ExitStack() as stack:
        if mount_points:
            stack.enter_context(_guarded(mount_points))
        held = []
        for mount_point in mount_points:
            if filesystems.freeze(mount_point):
                stack.callback(filesystems.thaw, mount_point)
                held.append(mount_point)
        yield held


@contextmanager
def _guarded(mount_points: Sequence[str]) -> Iterator[None]:
    command = ["sh", "-c", GUARD, programs.find("fsfreeze") or "fsfreeze", *mount_points]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL, start_new_session=True) as guard:
        try:
            yield
        finally:
            guard.communicate(b"\n")
