"""Directories and sockets that the cluster file names. In a lab they are the machine's, while a node keeps all other writes to itself.

They are mounted on first use, because swaps and `apply` name new ones while the node runs. On hosts nothing happens here.
"""

import os
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from moorings_core.base import programs

MOUNTER = "MOORINGS_MACHINE_MOUNTER"
"""The variable with the Python module that mounts a path"""
LAB_NODE = "MOORINGS_LAB_NODE"
"""The variable with the name of a lab's node"""
ROOT_SOURCE = "moorings-node"
"""The source of a lab node's overlays in its mount table"""


def is_lab_node() -> bool:
    """Whether the devices that this process sees are those of a lab's machine. A login on the node has its root, but not its variables."""
    return LAB_NODE in os.environ or f" - overlay {ROOT_SOURCE} ".encode() in Path("/proc/self/mountinfo").read_bytes()


def share(path: Path, *, create: bool = False) -> None:
    """Make a path the machine's. Blocks. Raises OSError."""
    if (module := os.environ.get(MOUNTER)) and (create or path.is_dir() or path.is_socket()):
        command = [sys.executable, "-m", module, str(path), *(["--create"] if create else [])]
        result = programs.run(command, timeout=programs.GENEROUS_SECONDS, check=False)
        if result.returncode != 0:
            raise OSError(f"{path} can't be mounted from the lab's machine: {result.stderr.strip()}")


def share_parameters(port: str, parameters: Mapping[str, Any], *, create: bool) -> None:
    """Share the absolute paths in a backend's parameters. create: a storage root that is missing, too. Blocks. Raises OSError."""
    root = Path(str(parameters.get("root") or ""))
    if port == "storage" and root.is_absolute():
        has_image_beside = bool(parameters.get("poolSize"))
        share(root.parent if has_image_beside else root, create=create)
        parameters = {**parameters, "root": ""}
    for path in _paths(parameters):
        share(path)


def _paths(value: object) -> Iterator[Path]:
    if isinstance(value, Mapping | list):
        for item in value.values() if isinstance(value, Mapping) else value:
            yield from _paths(item)
    elif isinstance(value, str):
        path = value.rpartition("=")[2].removeprefix("unix://")  # as in the `command` of an external driver
        if path.startswith("/") and os.path.exists(path):
            yield Path(path)
