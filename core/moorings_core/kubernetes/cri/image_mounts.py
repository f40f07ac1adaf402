"""Mounted images for image volumes, by containerd's `ctr`: works with runtimes that have no image volumes themselves.

A mount is a view of the image's snapshot, marked so that containerd keeps it however long it is used and whatever becomes of the image.
"""

from pathlib import Path

from .ctr import ctr

ROOTED = "containerd.io/gc.root=in-use"


def mount(socket: Path, image: str, target: Path) -> None:
    """Mount an image that is here, by its id, read-only. Raises RuntimeFailure."""
    ctr(socket, "images", "mount", image, str(target))
    ctr(socket, "snapshots", "label", str(target), ROOTED)


def unmount(socket: Path, target: Path) -> None:
    """Unmount an image and delete its snapshot view. Raises RuntimeFailure."""
    ctr(socket, "images", "unmount", "--rm", str(target))
