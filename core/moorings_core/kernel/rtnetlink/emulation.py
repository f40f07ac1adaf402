"""Requests that make a veth behave like a real link: netem, segmentation, netfilter on bridges.

Source: linux/pkt_sched.h, linux/gen_stats.h, linux/if_link.h, net/sched/sch_netem.c.
"""

import struct
from dataclasses import dataclass

from moorings_core.kernel import netlink
from moorings_core.kernel.netlink import attribute, nested, text
from moorings_core.ports.links import LinkProperties

from . import wire
from .messages import ABSENT, Request
from .qdiscs import DELQDISC, NEWQDISC, ROOT, TCMSG
from .wire import attributes, u32

TCA_KIND = 1
TCA_OPTIONS = 2
TCA_STATS = 3
TBF_PARMS = 1
NETEM_RATE = 6
NETEM_RATE64 = 8
NETEM_LATENCY64 = 10
NETEM_JITTER64 = 11
IFLA_LINKINFO = 18
IFLA_GSO_MAX_SEGS = 40
INFO_KIND = 1
INFO_DATA = 2
BR_NF_CALL_IPTABLES = 36
BR_NF_CALL_IP6TABLES = 37
U32_MAX = 0xFFFFFFFF
UNLIMITED_RATE = 50 * 10**9
"""Bytes a second"""


@dataclass(frozen=True, slots=True)
class Qdisc:
    """A queueing discipline. sent, dropped, queued: packets. limit: the bytes that a token bucket queues."""

    link: int
    handle: int
    parent: int
    kind: str
    sent: int
    dropped: int
    queued: int
    limit: int


def qdisc(body: bytes) -> Qdisc:
    """Parse RTM_NEWQDISC."""
    _, link, handle, parent, _ = TCMSG.unpack_from(body)
    parts = attributes(body, TCMSG.size)
    kind = wire.string(parts[TCA_KIND])
    sent, dropped, queued = struct.unpack_from("=8xII12xI", parts[TCA_STATS])
    limit = struct.unpack_from("=24xI", attributes(parts[TCA_OPTIONS])[TBF_PARMS])[0] if kind == "tbf" else 0
    return Qdisc(link, handle, parent, kind, sent, dropped, queued, limit)


def put_netem(index: int, parent: int, handle: int, properties: LinkProperties, limit: int) -> Request:
    """Add or change netem; limit: the packets that it holds. It always gets a rate, without which jitter reorders packets."""
    rate = properties.rate // 8 or UNLIMITED_RATE
    options = struct.pack("=6I", 0, limit, round(properties.loss / 100 * U32_MAX), 0, 0, 0)
    options += attribute(NETEM_RATE, struct.pack("=I12x", min(rate, U32_MAX)))
    options += attribute(NETEM_RATE64, struct.pack("=Q", rate))
    options += attribute(NETEM_LATENCY64, struct.pack("=q", round(properties.delay * 1e9)))
    options += attribute(NETEM_JITTER64, struct.pack("=q", round(properties.jitter * 1e9)))
    return _put(index, parent, handle, "netem", options)


def put_fifo(index: int, parent: int, limit: int) -> Request:
    """Replace a qdisc's child by a plain queue of some bytes."""
    return _put(index, parent, 0, "bfifo", struct.pack("=I", limit))


def _put(index: int, parent: int, handle: int, kind: str, options: bytes) -> Request:
    body = TCMSG.pack(0, index, handle, parent, 0) + text(TCA_KIND, kind) + attribute(TCA_OPTIONS, options)
    return Request(f"put {kind} on {index}", NEWQDISC, netlink.F_CREATE | netlink.F_REPLACE, body)


def delete_root(index: int, handle: int) -> Request:
    """Delete a link's root qdisc with its children."""
    return Request(f"delete qdisc of {index}", DELQDISC, 0, TCMSG.pack(0, index, handle, ROOT, 0), ABSENT)


def send_single_segments(index: int) -> Request:
    """Have the kernel segment all that a link sends, forwarded packets included. Source: net/core/dev.c, gso_features_check."""
    return Request(f"set gso_max_segs of {index}", wire.NEWLINK, 0, wire.IFINFO.pack(0, 0, index, 0, 0) + u32(IFLA_GSO_MAX_SEGS, 1))


def call_iptables(bridge: int) -> Request:
    """Pass a bridge's IP packets through the IP hooks, whatever the sysctls of br_netfilter say."""
    options = nested(INFO_DATA, attribute(BR_NF_CALL_IPTABLES, b"\1"), attribute(BR_NF_CALL_IP6TABLES, b"\1"))
    body = wire.IFINFO.pack(0, 0, bridge, 0, 0) + nested(IFLA_LINKINFO, text(INFO_KIND, "bridge"), options)
    return Request(f"set nf_call_iptables of {bridge}", wire.NEWLINK, 0, body)
