"""Namespaces: run a function in another network namespace, compare two, enter one, make new ones.

Source: setns(2), unshare(2), network_namespaces(7).
"""

from __future__ import annotations

import fcntl
import os
import sys
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import TypeVar

from moorings_core.kernel.libc import checked, libc

T = TypeVar("T")
CLONE_NEWNS = 0x20000
CLONE_NEWUTS = 0x4000000
CLONE_NEWIPC = 0x8000000
CLONE_NEWPID = 0x20000000
CLONE_NEWNET = 0x40000000
CLONE_NEWCGROUP = 0x2000000
CLONE_NEWUSER = 0x10000000
NS_GET_OWNER_UID = 0xB704


def call_in(netns: str | int | None, function: Callable[[], T]) -> T:
    """Return function(), run inside a network namespace given as path or open descriptor; None: the caller's own.

    A namespace belongs to a thread, so this uses a thread of its own that ends afterwards: no other code can find itself in the
    wrong place. A socket stays in the namespace that it was opened in. Raises OSError and what function raises.
    """
    if netns is None:
        return function()
    result: list[T] = []
    failure: list[BaseException] = []

    def body() -> None:
        try:
            enter(netns)
            result.append(function())
        except BaseException as error:
            failure.append(error)

    thread = threading.Thread(target=body, name="netns")
    thread.start()
    thread.join()
    if failure:
        raise failure[0]
    return result[0]


def call_in_new(function: Callable[[], T]) -> T:
    """Return function(), run inside a network namespace of its own that ends with it: to try what the kernel can. Raises as call_in."""

    def inside() -> T:
        unshare(CLONE_NEWNET)
        return function()

    with ThreadPoolExecutor(1, "netns") as thread:  # a namespace belongs to a thread
        return thread.submit(inside).result()


def unshare(flags: int) -> None:
    """Move the calling thread into new namespaces; only its children are in a new PID namespace. Raises OSError."""
    checked(libc.unshare(flags), "unshare")


def enter(netns: str | int) -> None:
    """Move the calling thread, and threads that it starts from now on, into a network namespace for good. Raises OSError."""
    fd = os.open(netns, os.O_RDONLY | os.O_CLOEXEC) if isinstance(netns, str) else netns
    try:
        checked(libc.setns(fd, CLONE_NEWNET), str(netns))
    finally:
        if isinstance(netns, str):
            os.close(fd)


def join(descriptor: int) -> None:
    """Enter any namespace. A user namespace needs a single thread, and a mount namespace an unshared CLONE_FS. Raises OSError."""
    checked(libc.setns(descriptor, 0), "setns")


def is_in_user_namespace() -> bool:
    """Whether this process is outside of the initial user namespace, which maps all IDs. Source: user_namespaces(7)."""
    try:
        with open("/proc/self/uid_map") as file:
            return file.read().split() != ["0", "0", "4294967295"]
    except FileNotFoundError:  # a kernel without user namespaces
        return False


def user_namespace_owner(path: os.PathLike[str]) -> int:
    """Return the ID of the user who created a user namespace. Raises OSError. Source: ioctl_ns(2)."""
    with open(path, "rb") as file:
        return int.from_bytes(fcntl.ioctl(file, NS_GET_OWNER_UID, bytes(4)), sys.byteorder)


def identity(netns: str | int) -> tuple[int, int]:
    """Return (device, inode) of a namespace's file: equal for equal namespaces. Raises OSError when it is gone."""
    status = os.stat(netns)
    return status.st_dev, status.st_ino


def own() -> str:
    """Return the path of the calling thread's network namespace; it is right for that thread only."""
    return f"/proc/self/task/{threading.get_native_id()}/ns/net"


def is_netns(path: str) -> bool:
    """Whether a path names a network namespace now: a left-over mount point that is an empty file does not."""
    try:
        return os.stat(path).st_dev == os.stat(own()).st_dev
    except OSError:
        return False
