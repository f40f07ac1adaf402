"""A netfilter queue whose packets can be read and changed, and the rule that fills a queue.

The kernel segments a packet and completes its checksum before it is read. Source: net/netfilter/nfnetlink_queue.c.
"""

import struct
from functools import cache

from . import netlink, nfqueue
from .namespaces import call_in_new
from .nftables import libnftables
from .nftables import wire as nftables
from .rtnetlink import wire

PACKET_HDR = 1
PAYLOAD = 10
CAP_LEN = 13
MAX_PACKET_BYTES = 0xFFFF
NFGENMSG_BYTES = 4


class EditingQueue(nfqueue.Queue):
    """A queue that copies whole IP packets."""

    def _bind(self) -> None:
        super()._bind()
        settings = netlink.attribute(nfqueue.CFG_PARAMS, struct.pack("!IB", MAX_PACKET_BYTES, nfqueue.COPY_PACKET))
        self._socket.send(wire.message(nfqueue.MSG_CONFIG, 0, 0, self._header + settings))

    def read(self, limit: int) -> list[tuple[bytes, bytes]]:
        """Return ID and content of new packets, without waiting. A packet that was copied only in part is dropped."""
        packets = []
        for _ in range(limit):
            try:
                message = next(wire.messages(self._socket.recv(2 * MAX_PACKET_BYTES)))
            except BlockingIOError:
                break
            if message.type != nfqueue.MSG_PACKET:
                continue
            parts = wire.attributes(message.body, NFGENMSG_BYTES)
            packet_id = parts[PACKET_HDR][:4]
            if CAP_LEN in parts:
                self.drop(packet_id)
            else:
                packets.append((packet_id, parts[PAYLOAD]))
        return packets

    def accept_as(self, packet_id: bytes, content: bytes) -> None:
        """Let a packet go on with other content. Its receiver verifies the checksums."""
        verdict = netlink.attribute(nfqueue.VERDICT_HDR, nfqueue.NF_ACCEPT.to_bytes(4) + packet_id)
        self._socket.send(wire.message(nfqueue.MSG_VERDICT, 0, 0, self._header + verdict + netlink.attribute(PAYLOAD, content)))


def to_queue(number: int) -> bytes:
    """Return nftables' expression `queue`, or iptables' target NFQUEUE on a kernel that lacks it.

    The target is the second choice, because the family inet does not load its module.
    Source: linux/netfilter/nf_tables_compat.h; xt_NFQUEUE.h, revision 0; net/netfilter/x_tables.c, xt_prefix.
    """
    if _has_queue_expression():
        return netlink.text(1, "queue") + netlink.nested(2, netlink.attribute(1, number.to_bytes(2)))
    target = (netlink.text(1, "NFQUEUE"), nftables.number(2, 0), netlink.attribute(3, struct.pack("=H6x", number)))
    return netlink.text(1, "target") + netlink.nested(2, *target)


@cache
def _has_queue_expression() -> bool:
    try:
        call_in_new(lambda: libnftables.run_sync("add table inet trial; add chain inet trial trial; add rule inet trial trial queue"))
    except libnftables.NftablesError:
        return False
    return True
