"""Mounts a directory or socket that the cluster file names from the machine. Runs in a node, for core's `config/named_paths`."""

import os
import sys
from pathlib import Path

from moorings_core.kernel import mounts

from .root_plan import OWN, RUNTIME_STATE, SOURCE

NAMESPACE = "MOORINGS_MACHINE_NAMESPACE"
"""Set by `node_init`"""


def share(path: Path, *, create: bool) -> None:
    """Mount a path, unless the node has a mount of its own there, or would lose one. Raises OSError."""
    if any(Path(place).is_relative_to(path) for place in (*OWN, *RUNTIME_STATE, "/dev")):
        return
    mount = mounts.mount_of(next(place for place in (path, *path.parents) if place.exists()))
    if mount is None or mount.source != SOURCE:
        return
    namespace = os.environ[NAMESPACE]
    if create:
        mounts.call_in(namespace, lambda: path.mkdir(parents=True, exist_ok=True, mode=0o700))
        mounts.forget_lookups(mount.path)
        path.mkdir(parents=True, exist_ok=True)
    if mounts.call_in(namespace, path.exists):
        mounts.bind_from(namespace, path)
        mounts.set_propagation(path, mounts.MountFlag.SHARED | mounts.MountFlag.RECURSIVE)


if __name__ == "__main__":
    try:
        share(Path(sys.argv[1]).resolve(), create="--create" in sys.argv[2:])
    except OSError as error:
        sys.exit(str(error))
