"""Moves one thread between pairs of a network and a mount namespace. Source: setns(2), unshare(2)."""

import os
import weakref
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from . import namespaces

CLONE_FS = 0x200
OWN_MOUNTS = "/proc/thread-self/ns/mnt"


class ThreadView:
    """The network, the mounts and the root that the thread has which creates it. It keeps them alive."""

    def __init__(self) -> None:
        self._network = self._open("/proc/thread-self/ns/net")
        self._mounts = self._open(OWN_MOUNTS)
        self._root = self._open("/")
        self.identity = namespaces.identity(self._mounts)

    @contextmanager
    def entered(self) -> Iterator[None]:
        """Give the calling thread this view for a block. It stops sharing its working directory with older threads. Raises OSError."""
        before = ThreadView()
        before._enter()  # a thread in a user namespace may be allowed to leave, but not to return
        try:
            self._enter()
            yield
        finally:
            before._enter()

    def _enter(self) -> None:
        directory = "/"
        with suppress(FileNotFoundError):
            directory = os.getcwd()
        namespaces.enter(self._network)
        namespaces.unshare(CLONE_FS)  # setns(2) refuses a thread that shares its root with others
        namespaces.join(self._mounts)
        os.fchdir(self._root)  # setns(2) has reset the root and the working directory
        os.chroot(".")
        os.chdir(directory)

    def _open(self, path: str) -> int:
        descriptor = os.open(path, os.O_RDONLY)
        weakref.finalize(self, os.close, descriptor)
        return descriptor


def own_identity() -> tuple[int, int]:
    """Return the `identity` of the calling thread's view."""
    return namespaces.identity(OWN_MOUNTS)
