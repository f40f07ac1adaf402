"""Processor architectures of images. Source: the OCI image specification, config.md, which uses Go's names."""

import platform
import tarfile
from typing import IO

from moorings_core.base.values.lenient import json_object

GO_NAMES = {"x86_64": "amd64", "aarch64": "arm64"}
ALSO_RUNS = {"amd64": "386", "arm64": "arm"}
"""Source: containerd, platforms.Only"""
LARGEST_CONFIG = 1 << 20


def native() -> str:
    """Return this machine's architecture."""
    return GO_NAMES.get(platform.machine(), platform.machine())


def foreign(file: IO[bytes]) -> list[str]:
    """Return the architectures of a docker or OCI archive that has no image for this machine, else nothing. Raises TarError."""
    architectures = set()
    with tarfile.open(fileobj=file, mode="r:" if file.seekable() else "r|") as archive:
        for member in archive:
            if member.isfile() and member.size <= LARGEST_CONFIG and (content := archive.extractfile(member)):
                architectures.add(_of_config(content.read()))
    if native() in architectures or ALSO_RUNS.get(native()) in architectures:
        return []
    return sorted(architectures - {"", "unknown"})  # BuildKit's attestations are images for "unknown"


def _of_config(content: bytes) -> str:
    document = json_object(content)
    name = str(document.get("architecture") or "").lower() if "rootfs" in document else ""
    return GO_NAMES.get(name, name)
