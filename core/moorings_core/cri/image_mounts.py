"""Mounted images for image volumes, by containerd's `ctr`: works with runtimes that have no image volumes themselves.

A mount is a view of the image's snapshot, marked so that containerd keeps it however long it is used and whatever becomes of the image.
"""

from __future__ import annotations

import subprocess
from pathlib import Path

from moorings_core.kernel.open_file_limit import with_initial_limit
from moorings_core.ports.runtime import RuntimeFailure

from .containerd_settings import NAMESPACE

ROOTED = "containerd.io/gc.root=in-use"
SECONDS = 60.0


def mount(socket: Path, image: str, target: Path) -> None:
    """Mount an image that is here, by its id, read-only. Raises RuntimeFailure."""
    _ctr(socket, "images", "mount", image, str(target))
    _ctr(socket, "snapshots", "label", str(target), ROOTED)


def unmount(socket: Path, target: Path) -> None:
    """Unmount an image and delete its snapshot view. Raises RuntimeFailure."""
    _ctr(socket, "images", "unmount", "--rm", str(target))


def _ctr(socket: Path, *arguments: str) -> None:
    command = ["ctr", "--address", str(socket), "--namespace", NAMESPACE, *arguments]
    try:
        done = subprocess.run(with_initial_limit(command), capture_output=True, text=True, check=False, timeout=SECONDS)
    except FileNotFoundError as error:
        raise RuntimeFailure("UNIMPLEMENTED", "image volumes need containerd and its program ctr on the node") from error
    except subprocess.TimeoutExpired as error:
        raise RuntimeFailure("DEADLINE_EXCEEDED", f"{' '.join(command)} took more than {SECONDS:g} s") from error
    if done.returncode:
        raise RuntimeFailure("UNKNOWN", done.stderr.strip().removeprefix("ctr: "))
