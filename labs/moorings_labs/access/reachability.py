"""Says why the machine does not reach a lab whose server runs: a routing rule or a firewall of the machine."""

import socket
from functools import partial

from moorings_core.kernel.namespaces import call_in
from moorings_labs.lab import Lab, LabError, LabTimeout
from moorings_labs.networking import network

CONNECT_SECONDS = 2.0


def require_route(lab: Lab) -> None:
    """Raise LabError where the machine would send packets for the lab elsewhere. Nothing is sent. Source: udp(7), connect."""
    address = lab.plan(lab.server).address
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        if probe.connect_ex((address, lab.config.server.port)) == 0 and probe.getsockname()[0] == lab.layout.address(254):
            return
    subnet = lab.state.block
    raise LabError(
        f"this machine does not route {subnet} to the lab; a VPN may take all traffic (see `ip rule`). "
        f"Allow local networks in the VPN, or run `ip rule add to {subnet} lookup main priority 100`"
    )


def require_unfiltered(lab: Lab) -> None:
    """Raise LabTimeout where the server accepts connections on its node, but not from the machine. Blocks."""
    connects = partial(_connects, lab.plan(lab.server).address, lab.config.server.port)
    connects_inside = partial(call_in, str(network.NETNS / lab.layout.namespace(lab.server)), connects)
    if connects_inside() and not connects() and connects_inside():  # the server may have ended in between
        raise LabTimeout(
            f"the server runs, but this machine can't connect to it: a firewall or a fault drops {lab.state.block} on the link "
            f"{lab.layout.access_link}. Allow that link (see `nft list ruleset`), or create the lab with another lab.subnet"
        )


def _connects(address: str, port: int) -> bool:
    with socket.socket() as probe:
        probe.settimeout(CONNECT_SECONDS)
        return probe.connect_ex((address, port)) == 0
