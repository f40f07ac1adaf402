"""Nested mounts: creates mount points inside volumes that a container mounts read-only, where the runtime could not.

Source: upstream's pkg/volume/util/nested_volumes.go, which makes directories alone; here a file has a file to be mounted on.
"""

import os
from collections.abc import Iterable, Sequence
from pathlib import Path, PurePosixPath

from moorings_core.ports.runtime import MountSpec

from . import subpaths

FILE_MODE = 0o644
BY_RUNTIME = tuple(MountSpec(path, path) for path in ("/etc/hostname", "/etc/resolv.conf"))
"""What a runtime itself mounts in every container: a volume may be mounted at /etc"""


def make(mounts: Sequence[MountSpec], own: Iterable[MountSpec]) -> None:
    """Make what the mounts below each of `own` are mounted on; these are directories that the agent writes. Raises as subpaths.opened."""
    for outer in own:
        for inner in mounts:
            below = _below(inner, outer)
            if below is not None and outer is _nearest(inner, mounts) and not os.path.lexists(Path(outer.host) / below):
                _make(Path(outer.host), below, is_directory=Path(inner.host).is_dir())


def _make(root: Path, below: PurePosixPath, *, is_directory: bool) -> None:
    if is_directory:
        with subpaths.opened(root, str(below)):
            return
    with subpaths.opened(root, str(below.parent)) as parent:
        flags = os.O_CREAT | os.O_WRONLY | os.O_NOFOLLOW | os.O_CLOEXEC
        os.close(os.open(below.name, flags, FILE_MODE, dir_fd=parent))


def _below(inner: MountSpec, outer: MountSpec) -> PurePosixPath | None:
    """Return where a mount lies inside of another one, None where it doesn't."""
    place, around = PurePosixPath(os.path.normpath(inner.container)), PurePosixPath(os.path.normpath(outer.container))
    return place.relative_to(around) if place != around and place.is_relative_to(around) else None


def _nearest(inner: MountSpec, mounts: Sequence[MountSpec]) -> MountSpec | None:
    """Return the innermost mount that another one lies in."""
    around = [mount for mount in mounts if _below(inner, mount) is not None]
    return max(around, key=lambda mount: len(os.path.normpath(mount.container)), default=None)
