"""Tells moorings' VXLAN device from those of other programs. Its name proves nothing where the parameter `device` chooses it."""

import socket
from collections.abc import Collection, Iterable, Mapping
from typing import Any

from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import Link
from moorings_core.ports.network import NetworkError

from .nat_rules import Tunnel

DEVICE = "moorings.vx"
SPARE_DEVICES = ("moorings.vx1", "moorings.vx2")
"""For a new tunnel while the old one has the configured name"""
VNI = 1
PORT = 8472
ALIAS = "moorings pod network"


def is_ours(link: Link, macs: Collection[str] = ()) -> bool:
    """Whether moorings has made a link. macs: of this node's tunnel end, for a device that has no alias yet."""
    return link.kind == "vxlan" and (link.name in (DEVICE, *SPARE_DEVICES) or link.alias == ALIAS or link.mac in macs)


def configured(parameters: Mapping[str, Any]) -> Tunnel:
    """Return the tunnel that parameters ask for."""
    return Tunnel(int(parameters.get("port", PORT)), int(parameters.get("vni", VNI)))


def tunnel_of(link: Link) -> Tunnel:
    """Return what a VXLAN device listens to."""
    return Tunnel(int(str(link.vxlan["port"])), int(str(link.vxlan["vni"])))


def require_name(name: str) -> None:
    """Raise NetworkError if another link has the name. A running tunnel would keep its own, but after a reboot none could be made."""
    with rtnetlink.connect() as connection:
        if (link := connection.link(name)) and not is_ours(link):
            raise NetworkError(f"interface {name} belongs to another program: choose another network.parameters.device")


def require_free(tunnel: Tunnel, *, over_ipv6: bool) -> None:
    """Raise NetworkError if another program has the tunnel's port, whose packets our guard rules might then drop.

    Devices with different VNIs share a socket, except an `external` one, which shows VNI 0. Source: Linux vxlan_core.c, vxlan_find_sock.
    """
    with rtnetlink.connect() as connection:
        links = [link for link in connection.links() if link.kind == "vxlan" and tunnel_of(link).port == tunnel.port]
    if any(link.up and is_ours(link) and tunnel_of(link) == tunnel for link in links):
        return
    advice = "choose another network.parameters.port"
    for link in links:
        if not is_ours(link) and tunnel_of(link).vni in (0, tunnel.vni):
            raise NetworkError(f"the VXLAN device {link.name} uses UDP port {tunnel.port}: {advice}")
    if not any(link.up for link in links):
        with socket.socket(socket.AF_INET6 if over_ipv6 else socket.AF_INET, socket.SOCK_DGRAM) as trial:
            try:
                trial.bind(("", tunnel.port))
            except OSError as error:
                raise NetworkError(f"UDP port {tunnel.port} can't be used ({error.strerror}): {advice}") from None


def to_guard(expected: Iterable[Mapping[str, Any]]) -> frozenset[Tunnel]:
    """Return what our devices listen to, or will with the expected parameters. Any other port may be another program's."""
    with rtnetlink.connect() as connection:
        return frozenset({*(tunnel_of(link) for link in connection.links() if is_ours(link)), *map(configured, expected)})
