"""Whether a lab is open or closed: by MOORINGS_LAB_EGRESS, then by its cluster file, then by how it was created."""

import os
from pathlib import Path

from moorings_core.base import programs
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError

VARIABLE = "MOORINGS_LAB_EGRESS"
OPEN = "open"
CLOSED = "closed"
TUN = Path("/dev/net/tun")


class BadEgress(MooringsError):
    """The environment or this machine does not allow the lab's way out; nothing was changed."""

    exit_code = 2


def is_forced_closed() -> bool:
    """Whether the environment closes all labs. It can't open one. Raises BadEgress: a mistyped `closed` must not mean open."""
    value = os.environ.get(VARIABLE, "")
    if value not in ("", OPEN, CLOSED):
        raise BadEgress(f"{VARIABLE}={value!r}: expected `closed`; unset it to let the cluster file decide")
    return value == CLOSED


def is_open(config: ClusterConfig, *, by_default: bool = True) -> bool:
    """Whether a lab is to have a way out. by_default: the answer for a file without `lab.egress`. Raises BadEgress."""
    if is_forced_closed():
        return False
    return config.lab.egress == OPEN if config.lab.egress else by_default


def obstacle() -> str:
    """Return why no lab can be open on this machine and what to do, "" where one can."""
    if programs.find("slirp4netns") is None:
        return "slirp4netns is not installed: install the package slirp4netns"
    if TUN.exists() and not os.access(TUN, os.R_OK | os.W_OK):
        return f"you may not open {TUN}: see `moorings doctor`"
    return "" if TUN.exists() else f"{TUN} is missing: run `modprobe tun`, or pass the device to this container"
