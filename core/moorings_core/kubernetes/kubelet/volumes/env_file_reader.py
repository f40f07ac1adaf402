"""Reads environment files (fileKeyRef) from volumes. Pods control their content: no link can lead out of the volume."""

import os
import stat
from collections.abc import Mapping
from pathlib import Path

from moorings_core.base.limits import MAX_ENV_FILE_BYTES
from moorings_core.kubernetes.kubelet.environment import EnvFiles, MissingSource
from moorings_core.ports.objects import Object

from . import subpaths


def read(container: Object, paths: Mapping[str, str]) -> EnvFiles:
    """Return the text of each file that a container's variables name, by volume and path. Raises MissingSource. Blocks."""
    references = [(variable.get("valueFrom") or {}).get("fileKeyRef") for variable in container.get("env") or ()]
    return {(r["volumeName"], r["path"]): _text(paths, r["volumeName"], r["path"]) for r in references if r}


def _text(paths: Mapping[str, str], volume: str, path: str) -> str:
    if volume not in paths:
        raise MissingSource(f'cannot find the volume "{volume}" referenced by FileKeyRef')
    try:
        with subpaths.opened(Path(paths[volume]), path, make=False) as descriptor:
            if not stat.S_ISREG(os.fstat(descriptor).st_mode):
                raise MissingSource(f"couldn't parse env file: {path} is not a regular file")
            with open(f"/proc/self/fd/{descriptor}", "rb") as file:
                data = file.read(MAX_ENV_FILE_BYTES + 1)
    except (subpaths.SubPathError, OSError) as error:
        raise MissingSource(f"couldn't parse env file: {error}") from error
    if len(data) > MAX_ENV_FILE_BYTES:
        raise MissingSource(f"couldn't parse env file: {path} has more than {MAX_ENV_FILE_BYTES} bytes")
    return data.decode(errors="replace")
