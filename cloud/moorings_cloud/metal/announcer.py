"""Announces load balancer addresses on the node's link, by ARP and neighbour discovery."""

import asyncio
import socket
from collections.abc import Callable, Collection, Mapping, Sequence

from moorings_core.base.log import get_logger
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.namespaces import call_in
from moorings_core.kernel.rtnetlink import Link

from .arp import ETH_P_ARP
from .arp_responder import ArpResponder
from .ndp_responder import ETH_P_IPV6, NdpResponder, attach_filter
from .responder import Responder

log = get_logger(__name__)


class LinkAnnouncer:
    """Answers for addresses on one link: IPv4 by ARP, IPv6 by neighbour discovery."""

    def __init__(self, link: Link, netns: str | None = None, rival: Callable[[str, bytes], None] = lambda address, mac: None) -> None:
        """rival: called with (address, mac) when another host announces an address that this one answers for. Raises OSError."""
        self.mac = bytes.fromhex(link.mac.replace(":", ""))
        self._link, self._netns = link, netns
        self._arp = ArpResponder(self.mac, _packet_socket(link, ETH_P_ARP, netns), rival)
        packets = _packet_socket(link, ETH_P_IPV6, netns)
        attach_filter(packets)
        groups = call_in(netns, lambda: socket.socket(socket.AF_INET6, socket.SOCK_DGRAM))
        self._ndp = NdpResponder(self.mac, link.index, packets, groups, rival)

    def start(self) -> None:
        """Answer from now on."""
        self._arp.start()
        self._ndp.start()

    def watch(self, addresses: Mapping[str, bool]) -> None:
        """Set, by address, whether this node may have to answer for it; the senders of ARP requests for such addresses are kept."""
        for address, wanted in addresses.items():
            if ":" not in address:
                (self._arp.watched.add if wanted else self._arp.watched.discard)(self._arp.packed(address))

    def answer_for(self, addresses: Mapping[str, bool]) -> None:
        """Set, by address, whether this node answers for it."""
        for address, answer in addresses.items():
            self._responder(address).answer_for(address, answer=answer)
        try:
            self._ndp.join()
        except OSError as error:
            log.error("announcing IPv6 addresses of load balancers failed", link=self._link.name, error=str(error))

    def answer_until(self, moment: float) -> None:
        """Answer until a moment of the monotonic clock."""
        self._arp.answer_until(moment)
        self._ndp.answer_until(moment)

    def announce(self, address: str, routers: Collection[str] = ()) -> None:
        """Announce an address once, and introduce it to routers. Raises OSError."""
        self._responder(address).announce(address, [router for router in routers if (":" in router) == (":" in address)])

    @property
    def heard(self) -> float:
        """When the last frame of another host came."""
        return max(self._arp.heard, self._ndp.heard)

    def ask(self, own: Sequence[str], others: Collection[str]) -> None:
        """Ask hosts on the link for their hardware addresses, from the node's own addresses, to hear whether anybody is there."""
        for address in own:
            responder = self._responder(address)
            asked = [responder.packed(other) for other in others if (":" in other) == (":" in address)]
            responder.send(responder.questions(responder.packed(address), asked))

    def probe(self, own: Sequence[str], hosts: Collection[str]) -> None:
        """As `ask`, and note from now on which of the hosts answer."""
        for responder in (self._arp, self._ndp):
            responder.probed = {responder.packed(host): host for host in hosts if self._responder(host) is responder}
            responder.answered = set()
        self.ask(own, hosts)

    def answered(self) -> Collection[str]:
        """Return the hosts that have answered the last `probe`."""
        return self._arp.answered | self._ndp.answered

    def routers(self) -> Collection[str]:
        """Return the default gateways on the link. Blocks for milliseconds. Raises OSError."""
        with rtnetlink.connect(self._netns) as connection:
            routes = [*connection.routes(socket.AF_INET), *connection.routes(socket.AF_INET6)]
        return {str(each.gateway) for each in routes if each.gateway and each.link == self._link.index and not each.destination.prefixlen}

    async def failure(self) -> None:
        """Wait until the link fails. Raises OSError."""
        done, _ = await asyncio.wait((self._arp.failed, self._ndp.failed), return_when=asyncio.FIRST_COMPLETED)
        for future in done:
            future.result()

    def close(self) -> None:
        """Stop answering."""
        self._arp.close()
        self._ndp.close()

    def _responder(self, address: str) -> Responder:
        return self._ndp if ":" in address else self._arp


def find_link(addresses: Sequence[str], netns: str | None = None) -> Link:
    """Return the link that has one of the node's addresses, the first that is found. Raises OSError."""
    with rtnetlink.connect(netns) as connection:
        links = {link.index: link for link in connection.links()}
        have = {str(entry.address.ip): links[entry.link] for entry in connection.addresses() if entry.link in links}
    for address in addresses:
        if address in have:
            return have[address]
    raise OSError(f"no link has one of the node's addresses: {', '.join(addresses)}")


def _packet_socket(link: Link, protocol: int, netns: str | None) -> socket.socket:
    # Protocol 0 until it is bound: else it would take packets of every link meanwhile.
    sock = call_in(netns, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0))
    sock.setblocking(False)
    sock.bind((link.name, protocol))
    return sock
