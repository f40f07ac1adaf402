"""Requirements check: whether this machine has the file systems that a cluster file's storage needs."""

import shutil
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from . import luks
from .errors import StorageError
from .mkfs import MKFS, available_types
from .needs import FILE_SYSTEMS
from .pool_filesystem import type_of


def check(parameters: Mapping[str, Any], always: str = "") -> None:
    """Raise StorageError where a file system that parameters name can't be made, or an absolute `root` is not on the one of the pool.

    always: the file system that the pool is on whatever they say. Defaults are not checked.
    """
    pool = always or str(parameters.get("poolFsType") or "")
    wanted = {pool, str(parameters.get("fsType") or "")} - {""}
    found = [*map(_lacking, sorted(wanted - set(available_types())))]
    root = Path(str(parameters.get("root") or ""))
    if pool and root.is_absolute() and not parameters.get("poolSize"):
        found += _on_another(root, pool)
    if is_encrypted(parameters):
        found += filter(None, [luks.problem()])
    if found:
        raise StorageError("; ".join(found))


def is_encrypted(parameters: Mapping[str, Any], switch: str = "encrypted") -> bool:
    """Whether an entry of `storage` asks for LUKS."""
    return any(str(source.get(switch)).lower() == "true" for source in (parameters, parameters.get("class") or {}))


def _lacking(fs_type: str) -> str:
    program = MKFS[fs_type][0] if fs_type in MKFS else ""
    if program and not shutil.which(program):
        return f"{program} is not installed (apt-get install {' '.join(FILE_SYSTEMS[fs_type].packages)})"
    return f"this kernel has no {fs_type}"


def _on_another(root: Path, pool: str) -> Iterator[str]:
    there = next(path for path in (root, *root.parents) if path.exists())
    if type_of(there) != pool:
        yield f"{there} is on {type_of(there)}, the pool needs {pool}: give poolSize, such as 4Gi, to create it in a file"
