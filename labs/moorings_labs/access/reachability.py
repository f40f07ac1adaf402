"""Says why the machine does not reach a lab whose server runs: a routing rule or a firewall of the machine."""

import socket
from functools import partial
from ipaddress import IPv4Network

from moorings_core.kernel.namespaces import call_in
from moorings_labs.lab import Lab, LabError, LabTimeout
from moorings_labs.layout import PREFIX, range_of
from moorings_labs.networking import network

CONNECT_SECONDS = 2.0
FIREWALL_REMEDY = (
    f"Allow the links {PREFIX}-* in the firewall's output and input chains (see `nft list ruleset` or `iptables -S`), "
    "or create the lab with a lab.subnet that it allows"
)


class Filtered(LabTimeout):
    """The server runs, and the machine's packets don't reach it."""


def require_route(lab: Lab) -> None:
    """Raise LabError where the machine would send packets for the lab elsewhere."""
    if not is_routed(lab.layout.address(254), lab.plan(lab.server).address, lab.config.server.port):
        raise LabError(diverted(range_of(lab.state.block, lab.config.lab.subnet)))


def is_routed(source: str, address: str, port: int) -> bool:
    """Whether the machine would send to an address from this one of its own. Nothing is sent. Source: udp(7), connect."""
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        return probe.connect_ex((address, port)) == 0 and probe.getsockname()[0] == source


def diverted(subnet: IPv4Network) -> str:
    """Return the cause and the remedy for a subnet that is not routed to its link."""
    return (
        f"this machine does not route {subnet} to the lab; a VPN may take all traffic (see `ip rule`). "
        f"Allow local networks in the VPN, or run `ip rule add to {subnet} lookup main priority 100`"
    )


def require_unfiltered(lab: Lab) -> None:
    """Raise Filtered where the server accepts connections on its node, but not from the machine. Blocks."""
    from_machine = partial(connects, lab.plan(lab.server).address, lab.config.server.port)
    from_node = partial(call_in, str(network.NETNS / lab.layout.namespace(lab.server)), from_machine)
    if from_node() and not from_machine() and from_node():  # the server may have ended in between
        raise Filtered(
            f"the server runs, but this machine can't connect to it: a firewall or a fault drops {lab.state.block} on the link "
            f"{lab.layout.access_link}. {FIREWALL_REMEDY}"
        )


def connects(address: str, port: int) -> bool:
    """Whether a TCP connection is accepted in time. Blocks."""
    with socket.socket() as probe:
        probe.settimeout(CONNECT_SECONDS)
        return probe.connect_ex((address, port)) == 0
