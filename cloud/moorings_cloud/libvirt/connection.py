"""Connections to hypervisors, by the names that zones have. libvirt's binding is imported with the first connection."""

from __future__ import annotations

import functools
import socket
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from threading import Lock, Thread
from typing import Any, TypeVar
from urllib.parse import urlsplit

from moorings_cloud.engine.errors import AccessDenied, CloudError, InvalidConfiguration, ResourceExists, ResourceInUse, ResourceNotFound
from moorings_core.base import extras

T = TypeVar("T")
LOCAL = "qemu:///system"
KEEPALIVE_SECONDS = 5
KEEPALIVE_COUNT = 3


class NoHypervisor(InvalidConfiguration):
    """The cluster file names no such hypervisor: what is there is not gone, it can't be reached."""


class MissingBinding(InvalidConfiguration):
    """libvirt's Python binding is not installed."""

    exit_code = 2

    def __init__(self) -> None:
        super().__init__(f"libvirt's Python binding is missing: {extras.install_command('libvirt')}")


class Unreachable(CloudError):
    """A hypervisor does not answer."""


def hypervisors(given: Any) -> dict[str, str]:
    """Return URIs by name, from a mapping, or from a list of URIs: each is called as its host is. Pure but for this host's own name."""
    if isinstance(given, Mapping):
        return {str(name): str(uri) for name, uri in given.items()}
    return {urlsplit(str(uri)).hostname or socket.gethostname(): str(uri) for uri in given or (LOCAL,)}


class Hypervisor:
    """One libvirt daemon. It is connected with the first call, and again after the connection has broken. For any thread."""

    def __init__(self, name: str, uri: str) -> None:
        self.name, self.uri = name, uri
        self._lock = Lock()
        self._connection: Any = None

    def call(self, work: Callable[[Any], T], *, repeat: bool = True) -> T:
        """Return what `work` does with the connection (libvirt.virConnect). Raises CloudError.

        repeat: work that meets a broken connection is done once more, although it may have taken effect.
        """
        connection = self._connected()
        try:
            return self._translated(work, connection)
        except Unreachable:
            if not repeat:
                raise
            return self._translated(work, self._connected())

    def _connected(self) -> Any:
        with self._lock:
            if self._connection is None or not self._connection.isAlive():
                self._connection = self._translated(_open, self.uri)
            return self._connection

    def _translated(self, work: Callable[[Any], T], argument: Any) -> T:
        try:
            import libvirt
        except ImportError as error:
            raise MissingBinding from error
        try:
            return work(argument)
        except libvirt.libvirtError as error:
            kind = _kind(libvirt, error.get_error_code(), error.get_error_domain())
            raise kind(f"{self.name}: {error}") from error

    def close(self) -> None:
        """End the connection."""
        with self._lock:
            if self._connection is not None:
                self._connection.close()
                self._connection = None


class Hypervisors:
    """All hypervisors of a cluster, by name."""

    def __init__(self, uris: Mapping[str, str]) -> None:
        self._all = {name: Hypervisor(name, uri) for name, uri in uris.items()}

    def __iter__(self) -> Iterator[Hypervisor]:
        return iter(self._all.values())

    @property
    def names(self) -> Sequence[str]:
        """Their names, as the cluster file has them."""
        return tuple(self._all)

    def of(self, name: str) -> Hypervisor:
        """Return a hypervisor. Raises NoHypervisor."""
        if name not in self._all:
            raise NoHypervisor(f"there is no hypervisor {name!r}; cloud.parameters.hypervisors has {', '.join(self._all)}")
        return self._all[name]

    def close(self) -> None:
        """End all connections."""
        for each in self:
            each.close()


@contextmanager
def unless_deleted() -> Iterator[None]:
    """End a block without an error if the domain that it reads has just been deleted."""
    import libvirt

    try:
        yield
    except libvirt.libvirtError as error:
        if error.get_error_code() != libvirt.VIR_ERR_NO_DOMAIN:
            raise


def _open(uri: str) -> Any:
    import libvirt

    _run_events()
    connection = libvirt.open(uri)
    with suppress(libvirt.libvirtError):  # drivers within the process have none
        connection.setKeepAlive(KEEPALIVE_SECONDS, KEEPALIVE_COUNT)
    return connection


@functools.cache
def _run_events() -> None:
    """Run libvirt's event loop, which notices hosts that have died: calls to them would wait for ever. Once a process."""
    import libvirt

    libvirt.registerErrorHandler(lambda context, error: None, None)  # else it prints each error, those that are handled as well
    libvirt.virEventRegisterDefaultImpl()

    def run() -> None:
        while True:
            libvirt.virEventRunDefaultImpl()

    Thread(target=run, name="libvirt-events", daemon=True).start()


def _kind(libvirt: Any, code: int, domain: int) -> type[CloudError]:
    """Return what an error of libvirt means. Source: virErrorNumber and virErrorDomain in libvirt/virterror.h."""
    if code in (libvirt.VIR_ERR_NO_DOMAIN, libvirt.VIR_ERR_NO_STORAGE_VOL, libvirt.VIR_ERR_NO_STORAGE_POOL, libvirt.VIR_ERR_NO_NETWORK):
        return ResourceNotFound
    if code in (libvirt.VIR_ERR_DOM_EXIST, libvirt.VIR_ERR_STORAGE_VOL_EXIST):
        return ResourceExists
    if code in (libvirt.VIR_ERR_RESOURCE_BUSY, libvirt.VIR_ERR_OPERATION_TIMEOUT):
        return ResourceInUse
    if code in (libvirt.VIR_ERR_AUTH_FAILED, libvirt.VIR_ERR_ACCESS_DENIED, libvirt.VIR_ERR_AUTH_CANCELLED):
        return AccessDenied
    if code in (libvirt.VIR_ERR_XML_ERROR, libvirt.VIR_ERR_CONFIG_UNSUPPORTED, libvirt.VIR_ERR_INVALID_ARG, libvirt.VIR_ERR_NO_SUPPORT):
        return InvalidConfiguration
    return Unreachable if code == libvirt.VIR_ERR_NO_CONNECT or domain in (libvirt.VIR_FROM_RPC, libvirt.VIR_FROM_REMOTE) else CloudError
