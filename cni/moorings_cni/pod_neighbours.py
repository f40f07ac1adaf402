"""Neighbour resolution for pods that change their MAC or pass their address to a guest behind a bridge. Source: RFC 826.

Other pods have permanent entries and never ask. The kernel's proxy ARP is not used: it needs a route to the gateway's address, and it
creates a neighbour entry for any sender that a pod names, in a table that the whole machine shares.
"""

import asyncio
import socket
import struct
import time
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import replace

from moorings_core.kernel import rtnetlink
from moorings_core.kernel.arp_socket import ETH_P_ARP, open_arp_socket
from moorings_core.kernel.rtnetlink import RtnetlinkError
from moorings_core.kernel.rtnetlink.monitor import POD_LINKS
from moorings_core.kernel.rtnetlink.wire import mac_bytes
from moorings_core.ports.network import Attachment

from . import veth

ARP = struct.Struct(">6sH6s4s6s4s")
IPV4_OVER_ETHERNET = struct.pack(">HHBB", 1, 0x0800, 6, 4)
REQUEST = 1
REPLY = 2
PAUSE = 0.002
"""Seconds between two packets, so that a flood can't occupy the event loop"""
POLL = 10.0
"""Seconds between reads of the pods' interfaces, for those that change their MAC and send no ARP"""


class PodNeighbours:
    """Answers ARP for the gateway, and tracks which MAC has each pod's addresses."""

    def __init__(self, attachments: Callable[[], Iterable[Attachment]]) -> None:
        self._attachments = attachments
        self._macs: dict[str, str] = {}
        """By the name of the node's link"""
        self._next_poll = 0.0

    async def run(self) -> None:
        """Answer until cancelled. Raises OSError if the socket can't be opened."""
        loop = asyncio.get_running_loop()
        readable = asyncio.Event()
        with open_arp_socket(POD_LINKS) as sock:
            while True:
                readable.clear()
                loop.add_reader(sock, readable.set)
                try:
                    await readable.wait()
                finally:
                    loop.remove_reader(sock)
                with suppress(OSError, RtnetlinkError):  # the pod may be deleted at any moment
                    self._answer(sock)
                await asyncio.sleep(PAUSE)

    def current(self, attachment: Attachment) -> Attachment:
        """Return an attachment with the MAC that has its addresses now."""
        mac = self._macs.get(attachment.host_link, attachment.mac)
        return attachment if mac == attachment.mac else replace(attachment, mac=mac)

    def forget(self, attachment: Attachment) -> None:
        """Drop what was learned about a pod."""
        self._macs.pop(attachment.host_link, None)

    def poll(self, attachments: Sequence[Attachment]) -> None:
        """Read the pods' MACs if that is due. Blocks."""
        if time.monotonic() < self._next_poll:
            return
        if not self._next_poll:
            self._recover(attachments)
        self._next_poll = time.monotonic() + POLL
        for attachment in attachments:
            with suppress(OSError, RtnetlinkError), rtnetlink.connect(attachment.netns) as pod:
                link = pod.link(attachment.key.interface)
                if link is None or link.index != attachment.index or link.mac == self.current(attachment).mac:
                    continue
                if any(entry.link == link.index and str(entry.address.ip) in attachment.addresses for entry in pod.addresses()):
                    self._macs[attachment.host_link] = link.mac

    def _recover(self, attachments: Sequence[Attachment]) -> None:
        """Take over the MACs of guests that an earlier process has learned."""
        with rtnetlink.connect() as node:
            macs = {entry.link: entry.mac for entry in node.neighbours(socket.AF_INET, first=POD_LINKS) if entry.permanent}
        self._macs |= {attachment.host_link: macs[attachment.index] for attachment in attachments if attachment.index in macs}

    def _answer(self, sock: socket.socket) -> None:
        packet, (link, *_) = sock.recvfrom(ARP.size)
        attachment = next((attachment for attachment in self._attachments() if attachment.host_link == link), None)
        if attachment is None or len(packet) < ARP.size:
            return
        kind, operation, mac, sender, _, target = ARP.unpack(packet)
        if kind != IPV4_OVER_ETHERNET or socket.inet_ntoa(sender) not in attachment.addresses:
            return
        if mac.hex(":") != self.current(attachment).mac:
            self._macs[link] = mac.hex(":")
            with rtnetlink.connect() as node:
                node.apply([rtnetlink.put_neighbour(entry) for entry in veth.host_neighbours(self.current(attachment))])
        if operation == REQUEST and socket.inet_ntoa(target) == veth.GATEWAY4:
            sock.sendto(ARP.pack(kind, REPLY, mac_bytes(veth.HOST_MAC), target, mac, sender), (link, ETH_P_ARP, 0, 0, mac))
