"""Failpoints: named places where a test can kill the driver, to show that the next start undoes or finishes every step before."""

import os
import signal

CRASH_AT = "MOORINGS_CSI_CRASH_AT"

POINTS = (
    "create.recorded",
    "create.data",
    "create.ready",
    "delete.recorded",
    "delete.data",
    "delete.forgotten",
    "snapshot.recorded",
    "snapshot.quiet",
    "snapshot.data",
    "snapshot.ready",
    "snapshot.deleting",
    "snapshot.removed",
    "group.recorded",
    "group.copied",
    "group.member",
    "group.ready",
    "group.deleting",
    "clone.data",
    "expand.recorded",
    "expand.data",
    "expand.done",
    "grow.device",
    "grow.grown",
    "modify.recorded",
    "modify.applied",
    "attach.recorded",
    "detach.recorded",
    "format.recorded",
    "format.made",
    "format.done",
    "stage.attached",
    "stage.mounted",
    "publish.target",
    "publish.bound",
    "unpublish.unbound",
    "unstage.unmounted",
)
LUKS_POINTS = ("luks.marked", "luks.formatted", "luks.opened", "luks.finished")
"""These need a kernel with the device-mapper"""


def failpoint(name: str) -> None:
    """Kill this process if the environment enables the failpoint."""
    if os.environ.get(CRASH_AT) == name:
        os.kill(os.getpid(), signal.SIGKILL)
