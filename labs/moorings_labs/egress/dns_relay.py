"""The DNS server of a lab's nodes: answers the lab's own names, and asks the machine's servers for all others.

It asks from the machine's namespace, so a resolver on loopback (systemd-resolved, dnsmasq, Docker's) works, with its split DNS.
"""

import socket
from collections.abc import Sequence
from pathlib import Path

from moorings_core.config.resolv_conf import Upstream, parse_upstreams, read_resolv_conf
from moorings_labs.layout import Layout, load
from moorings_labs.networking import egress_layout
from moorings_proxy.dns import wire
from moorings_proxy.dns.acl import ClientAcl, OpenSocket
from moorings_proxy.dns.forward import Forwarder
from moorings_proxy.dns.resolver import Resolver
from moorings_proxy.dns.server import Server
from moorings_proxy.dns.service_records import LookupResult

RESOLV_CONF = Path("/etc/resolv.conf")
PORT = 53
TTL = 30


class LabZone:
    """The names in `egress_layout.DOMAIN`."""

    def __init__(self, layout: Layout) -> None:
        self._addresses = {egress_layout.HOST_NAME: egress_layout.host(layout), egress_layout.IMAGES_NAME: egress_layout.gateway(layout)}

    def lookup(self, name: str, kind: int) -> LookupResult | None:
        """Return the answer, None for a name outside of the zone."""
        if name in self._addresses and kind == wire.A:
            return LookupResult(answers=[wire.Record(name, wire.A, TTL, socket.inet_aton(self._addresses[name]))])
        if name in self._addresses or name == egress_layout.DOMAIN:
            return LookupResult()
        # With a search domain appended, too: the machine's name has to resolve while its servers can't be reached.
        return LookupResult(wire.NXDOMAIN) if f".{egress_layout.DOMAIN}." in f"{name}." else None

    def soa(self, name: str = "") -> wire.Record:
        """Return the record that negative answers have."""
        return wire.Record(
            egress_layout.DOMAIN, wire.SOA, TTL, wire.pack_soa(egress_layout.HOST_NAME, f"hostmaster.{egress_layout.DOMAIN}", 1, TTL)
        )


def machine_servers() -> Sequence[Upstream]:
    """Return the machine's servers as of now: a laptop changes networks. Without any, it asks itself. Source: resolv.conf(5)."""
    return parse_upstreams(read_resolv_conf(RESOLV_CONF)[0], (), loopback=True) or [("127.0.0.1", PORT)]


async def listen(layout: Layout, open_socket: OpenSocket) -> Server:
    """Serve the lab at its gateway. Raises OSError."""
    state = load(layout.name)
    clients = ClientAcl("DNS", "lab.subnet", [str(state.block if state else layout.subnet)], lambda _: False, open_socket)
    server = Server(Resolver(LabZone(layout), Forwarder(machine_servers)), clients)
    if await server.listen([egress_layout.gateway(layout)], PORT, open_socket=open_socket) != PORT:
        raise OSError(f"another program has port {PORT} in the lab's switch")
    return server
