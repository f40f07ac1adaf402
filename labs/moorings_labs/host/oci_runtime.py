"""The OCI runtime for containerd: crun where it is installed, as it starts a container in half of runc's time, else runc."""

import functools
import re
import shutil
from pathlib import Path

from moorings_core.base import programs
from moorings_core.ports.errors import MooringsError

CONTROLLERS = Path("/sys/fs/cgroup/unified/cgroup.controllers")
PLACE = "/run/containerd/oci-runtime"
"""Where the program is in a node, in the node's own /run/containerd: see root_plan.RUNTIME_STATE"""


class NoOciRuntime(MooringsError):
    """No OCI runtime is installed."""


def program() -> str:
    """Return the program's path on the machine. Raises NoOciRuntime."""
    crun, runc = shutil.which("crun"), shutil.which("runc")
    found = runc if crun and runc and _is_too_old(crun) else crun or runc
    if found is None:
        raise NoOciRuntime("neither crun nor runc is installed: `make setup`, or apt-get install crun")
    return found


@functools.cache
def _is_too_old(crun: str) -> bool:
    """Whether it would refuse the containers of this containerd with "unknown version specified". Source: containerd, pull request 9848."""
    return _version(crun) < (1, 14, 3) and _version("containerd") >= (1, 7)


def always_uses_cgroups() -> bool:
    """Whether containerd lacks the setting `disable_cgroup`. Source: containerd, pull request 10594."""
    return _version("containerd") >= (2,)


def _version(name: str) -> tuple[int, ...]:
    printed = programs.run([name, "--version"], timeout=10, check=False).stdout
    found = re.search(r"\d+(\.\d+)+", printed)
    return tuple(map(int, found[0].split("."))) if found else ()


def fixed() -> list[tuple[str, str]]:
    """Return the files that a node has elsewhere, read-only, as (source, target). Raises NoOciRuntime.

    A container could write to the program that makes it. Both programs see to that at each start, by a copy of themselves that cannot be
    written, which takes as long as what they are called for; one that can't be written already is good enough for crun.
    Source: CVE-2019-5736; runc and crun, cloned_binary.c.
    """
    return [(program(), PLACE)]


def hidden() -> list[str]:
    """Return the files that are to look empty to it.

    crun refuses a machine with cgroups of v1 and v2 whose tree of v2 has controllers of its own, though it would not use them. Source:
    crun, libcrun_cgroup_preenter.
    """
    return [str(CONTROLLERS)] if CONTROLLERS.exists() else []
