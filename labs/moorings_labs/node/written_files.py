"""The files that a node has written to its overlays. While it runs they are read through its PID 1, which may alone have the layers."""

import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from urllib.parse import unquote

from moorings_core.kernel import device_mapper, loop_devices

from .root_plan import BARE_LAYERS, layers_directory


def below(pid: int, node_root: Path, directory: Path) -> Iterator[Path]:
    """Yield the files below a directory, as the node names them."""
    layers = f"/proc/{pid}/root{os.path.realpath(layers_directory(node_root))}"
    if not os.path.isdir(layers):
        layers = f"/proc/{pid}/root{BARE_LAYERS}"
    _, names, _ = next(os.walk(layers), ("", list[str](), ()))
    for name in names:
        upper = Path(layers, name, "upper")
        lower = Path(unquote(name))
        start = lower if lower.is_relative_to(directory) else directory
        if start.is_relative_to(lower):
            for parent, _, files in os.walk(upper / start.relative_to(lower)):
                yield from (lower / Path(parent).relative_to(upper) / file for file in files)


def release_loops(pid: int, node_root: Path) -> None:
    """Detach the loop devices of such files, which would outlast the node. One that is in use goes with its last user."""
    names = set()
    for device in os.listdir("/sys/block") if pid else ():
        with suppress(OSError):  # not attached
            names.add(os.path.basename(os.fsdecode(Path(f"/sys/block/{device}/loop/backing_file").read_bytes().rstrip(b"\n"))))
    for file in below(pid, node_root, Path("/")) if names else ():
        if file.name in names:
            with suppress(OSError):  # deleted meanwhile
                _release_loop(Path(f"/proc/{pid}/root{file}"))


def _release_loop(file: Path) -> None:
    if file.suffix == loop_devices.SERVED:  # its status would come from a process of the node, which may be frozen
        loop_devices.detach_named(file.name)
        return
    status = file.lstat()
    loop_devices.detach((status.st_dev, status.st_ino), file.name)


def release_left_loops(node_root: Path) -> None:
    """Detach the loop devices of such files once the node is off: it may have died by itself, or attached one as it was killed.

    The kernel names such a file by its path in the unmounted overlay, and gives it the inode number of the upper layer's file on a device
    with the major number 0. Source: the kernel's Documentation/filesystems/overlayfs.rst, "Inode properties".
    """
    uppers = list(layers_directory(node_root).glob("*/upper"))
    for device in Path("/sys/block").glob("loop*/loop"):
        path = loop_devices.backing_path(device.parent.name).lstrip("/")
        for upper in uppers if path else ():
            with suppress(OSError):  # another layer's, another node's, or detached meanwhile
                _release_left_loop(upper / path, f"/dev/{device.parent.name}")


def _release_left_loop(file: Path, device: str) -> None:
    inode = file.lstat().st_ino
    loop = loop_devices.of_number(os.stat(device).st_rdev)
    if loop is not None and os.major(loop.backing[0]) == 0 and loop.backing[1] == inode:
        device_mapper.remove_holders(loop.path)
        loop_devices.detach(loop.backing, file.name)
