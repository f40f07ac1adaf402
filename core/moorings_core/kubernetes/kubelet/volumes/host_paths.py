"""hostPath volumes: checks and creates paths by their type.

Source: upstream's pkg/volume/hostpath (checkTypeInternal): directories 0755, files 0644, both less the agent's umask. A path without
a type is taken as it is; the directory that is missing is made as the runtime would make it.
"""

import os
import stat
from pathlib import Path

from moorings_core.config import named_paths
from moorings_core.ports.objects import Object
from moorings_core.ports.runtime import CniDirectories

from .errors import VolumeError

DIRECTORY = 0o755
FILE = 0o644
TYPES = {
    "Directory": (stat.S_ISDIR, "directory"),
    "File": (stat.S_ISREG, "file"),
    "Socket": (stat.S_ISSOCK, "socket file"),
    "CharDevice": (stat.S_ISCHR, "character device"),
    "BlockDevice": (stat.S_ISBLK, "block device"),
}
"""hostPath.type -> (whether a mode is of it, its name in upstream's words)"""


def redirected(source: Object, cni: CniDirectories | None) -> Object:
    """Return a volume with the usual CNI directories replaced by the node's own, for the manifests of CNI plugins in a lab."""
    path = Path(source["path"])
    places = {"/etc/cni/net.d": cni[0], "/opt/cni/bin": cni[1], "/etc/cni": cni[0].parent, "/opt/cni": cni[1].parent} if cni else {}
    for usual, own in places.items():
        if path.is_relative_to(usual):
            return {**source, "path": str(own / path.relative_to(usual))}
    return source


def is_read_only_in_lab(path: str) -> bool:
    """Whether a lab protects its machine by a read-only bind mount here. crun makes that writable, unless the container asks otherwise."""
    is_volume = "/volumes/kubernetes.io~" in path  # it may be on a server that does not answer
    return named_paths.MOUNTER in os.environ and not is_volume and os.path.exists(path) and bool(os.statvfs(path).f_flag & os.ST_RDONLY)


def prepare(source: Object) -> str:
    """Return the path of a hostPath volume, made where its type says so. Raises VolumeError, OSError. Blocks."""
    path, kind = Path(source["path"]), source.get("type") or ""
    if not path.exists():
        if kind in ("", "DirectoryOrCreate"):
            path.mkdir(parents=True, exist_ok=True, mode=DIRECTORY)
        elif kind == "FileOrCreate":
            path.touch(mode=FILE)
    if kind:
        is_kind, name = TYPES[kind.removesuffix("OrCreate")]
        if not path.exists() or not is_kind(path.stat().st_mode):
            raise VolumeError(f"hostPath type check failed: {path} is not a {name}")
    return str(path)
