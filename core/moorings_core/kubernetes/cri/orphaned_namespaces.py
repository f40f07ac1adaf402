"""Orphaned network namespaces: containerd mounts a sandbox's namespace before it records the path, and forgets it if it dies in between.

They are removed only from containerd's own state directory, as other programs make namespaces with the same names in /run/netns.
Source: containerd's pkg/cri/server/sandbox_run.go (RunPodSandbox) and pkg/netns; docs/cri/config.md, netns_mounts_under_state_dir.
"""

import json
import os
from collections.abc import Iterable, Sequence
from pathlib import Path

from moorings_core.base.log import get_logger
from moorings_core.kernel import mounts

from .orphaned_sandboxes import PROC, listener

log = get_logger(__name__)


def mounted(config: str, socket: Path) -> set[Path]:
    """Return the namespaces in the state directory; config: that entry of the runtime's verbose status. Blocks. Raises OSError."""
    directory = _directory(config)
    if directory is None or os.readlink(listener(socket) / "ns/mnt") != os.readlink(PROC / "self/ns/mnt"):
        return set()  # in another mount namespace, the same path may be another runtime's
    return set(directory.glob("cni-*"))


def _directory(config: str) -> Path | None:
    try:
        settings = json.loads(config)
        return Path(settings["stateDir"], "netns") if settings["netnsMountsUnderStateDir"] else None
    except (ValueError, LookupError, TypeError):
        return None  # another runtime


def unclaimed(files: Iterable[Path], sandbox_infos: Sequence[str]) -> list[Path]:
    """Return the files that the verbose status of no sandbox names anywhere; none if a status does not tell. Pure."""
    if not all('"namespaces"' in info for info in sandbox_infos):
        return []
    return sorted(file for file in files if not any(file.name in info for info in sandbox_infos))


def remove(file: Path) -> None:
    """Unmount a namespace and delete its file. Blocks. Raises OSError."""
    if file.exists():
        mounts.unmount_all(file)
        file.unlink(missing_ok=True)
        log.warning("orphaned network namespace removed", path=str(file))
