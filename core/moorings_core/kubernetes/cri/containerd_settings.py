"""Two settings of containerd that CRI has no field for. Its verbose status has them up to 1.7; from 2.0 on only its file does.

Source: containerd's docs/cri/config.md, versions 2 and 3 of the file. Files that it imports are not read.
"""

import json
import socket
import struct
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

NAMESPACE = "k8s.io"
"""The namespace of containerd that holds everything made through CRI"""
DEFAULT_FILE = "/etc/containerd/config.toml"
OLD = ("plugins", "io.containerd.grpc.v1.cri")
NEW = ("plugins", "io.containerd.cri.v1.images")


class Settings(NamedTuple):
    """Each is "" where it is not known. registry_directory: the first one of the registry config_path."""

    registry_directory: str = ""
    sandbox_image: str = ""


def read(status: str, address: Path) -> Settings:
    """Return the settings; status: the entry `config` of a verbose status. Blocks."""
    try:
        told = json.loads(status or "{}")
        if "sandboxImage" in told:
            return Settings(_at(told, "registry", "configPath").partition(":")[0], _at(told, "sandboxImage"))
        return of_file(_file(address).read_text()) if "containerd" in told else Settings()
    except (OSError, ValueError, TypeError):
        return Settings()


def of_file(text: str) -> Settings:
    """Return the settings in a configuration file. Raises ValueError. Pure."""
    import tomllib

    tree = tomllib.loads(text)
    directories = _at(tree, *NEW, "registry", "config_path") or _at(tree, *OLD, "registry", "config_path")
    return Settings(directories.partition(":")[0], _at(tree, *NEW, "pinned_images", "sandbox") or _at(tree, *OLD, "sandbox_image"))


def _file(address: Path) -> Path:
    """Return the configuration file of the process that listens on a socket. Source: unix(7), SO_PEERCRED."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect(str(address))
        pid = struct.unpack("3i", connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))[0]
    words = Path(f"/proc/{pid}/cmdline").read_text().replace("--config=", "--config\0").split("\0")
    return Path(next((after for flag, after in pairwise(words) if flag in ("--config", "-c")), DEFAULT_FILE))


def _at(tree: Any, *path: str) -> str:
    for name in path:
        tree = tree.get(name) if isinstance(tree, dict) else None
    return str(tree or "")
