"""The node's WireGuard link: a device of the kernel's module, else one of wireguard-go. Functions block."""

import socket
from collections.abc import Mapping
from contextlib import AbstractContextManager
from pathlib import Path
from typing import Any

from moorings_core.base import programs
from moorings_core.base.log import get_logger
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.namespaces import call_in_new
from moorings_core.kernel.rtnetlink import Connection, Link, RtnetlinkError
from moorings_core.kernel.wireguard import module, userspace
from moorings_core.kernel.wireguard.control import Control
from moorings_core.ports.network import NetworkError

log = get_logger(__name__)
PORT = 51820
DEVICE = "moorings.wg"
NAMES = (DEVICE, *(f"{DEVICE}{number}" for number in range(1, 256)))
"""The numbered ones are for wireguard-go in several network namespaces that share one /run"""
KINDS = {"auto": (module.KIND, userspace.KIND), "kernel": (module.KIND,), "userspace": (userspace.KIND,)}
"""The kinds of link that each value of the parameter `implementation` allows"""
ADVICE = "choose another network.parameters.listenPort"
TUN = Path("/dev/net/tun")


def is_ours(link: Link) -> bool:
    """Whether moorings has made a link."""
    return link.kind in KINDS["auto"] and link.name in NAMES


def find(connection: Connection) -> Link | None:
    """Return the node's link."""
    return next(filter(is_ours, connection.links()), None)


def ensure(connection: Connection, implementation: str) -> Link:
    """Return the link. One of another implementation, or whose daemon has lost its socket, is replaced. Raises NetworkError, OSError."""
    link = find(connection)
    if link and link.kind in KINDS[implementation] and (link.kind == module.KIND or userspace.is_listening(link.name)):
        return link
    if link:
        connection.apply([rtnetlink.delete_link(link.index)])
    if connection.link(DEVICE):
        raise NetworkError(f"interface {DEVICE} belongs to another program: rename or delete it")
    is_in_kernel = module.KIND in KINDS[implementation] and module.create(DEVICE)
    name = DEVICE if is_in_kernel else userspace.start(_program(implementation), NAMES)
    log.info("wireguard device created", device=name, implementation="kernel" if is_in_kernel else "userspace")
    if link := connection.link(name):
        return link
    raise NetworkError(f"{name} vanished while it was being created")


def control(link: Link) -> AbstractContextManager[Control]:
    """Connect to a link's settings."""
    return module.control(link.name) if link.kind == module.KIND else userspace.control(link.name)


def require_implementation(implementation: str) -> None:
    """Raise NetworkError if this machine can make no link. The module is tried in a network namespace of its own."""
    try:
        if module.KIND in KINDS[implementation] and call_in_new(lambda: module.create(DEVICE)):
            return
    except (OSError, RtnetlinkError) as error:
        raise NetworkError(f"the network backend wireguard can't work here: {error}") from error
    _program(implementation)


def _program(implementation: str) -> str:
    no_module = "this kernel has no WireGuard module"
    if userspace.KIND not in KINDS[implementation]:
        raise NetworkError(f"{no_module}: install it, or remove network.parameters.implementation to use {userspace.PROGRAM}")
    reason = f"{no_module}, and " if implementation == "auto" else ""
    program = programs.find(userspace.PROGRAM)
    if program is None:
        raise NetworkError(f"{reason}{userspace.PROGRAM} is not installed (Debian: apt-get install wireguard-go)")
    if not TUN.exists():
        raise NetworkError(f"{reason}{userspace.PROGRAM} needs {TUN}, which is missing")
    return program


def port_of(parameters: Mapping[str, Any]) -> int:
    """Return the UDP port that parameters ask for."""
    return int(parameters.get("listenPort", PORT))


def require_free(port: int) -> None:
    """Raise NetworkError if another program has the UDP port."""
    with rtnetlink.connect() as connection:
        link = find(connection)
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as trial:
        try:
            trial.bind(("", port))
        except OSError as error:
            if link is None or _port_of(link) != port:
                raise NetworkError(f"UDP port {port} can't be used ({error.strerror}): {ADVICE}") from None


def _port_of(link: Link) -> int | None:
    with control(link) as device:
        return device.read().port
