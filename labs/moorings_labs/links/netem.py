"""Shaping by netem, at the sender.

netem would take a forwarded 64 kB of TCP for one packet, so it is the child of a token bucket, which segments whatever exceeds its burst.
A pod with a bandwidth limit has a bucket already, and keeps it. Source: net/sched/sch_tbf.c, tbf_enqueue and tbf_graft.
"""

from __future__ import annotations

from functools import cache

from moorings_core.kernel import namespaces, rtnetlink
from moorings_core.kernel.rtnetlink import emulation, qdiscs
from moorings_core.kernel.rtnetlink.emulation import Qdisc
from moorings_core.ports.links import LinkProperties

from .directions import ETHERNET_MTU, Counters, packet_limit
from .ends import End, LinkError

BUCKET_HANDLE = 0x6D00_0000
NETEM_HANDLE = 0x6D01_0000
HEADROOM_BYTES = 64
LOOPBACK_INDEX = 1


@cache
def is_available() -> bool:
    """Whether the kernel has netem and tbf. Trying them loads their modules."""

    def attempt() -> bool:
        child = emulation.put_netem(LOOPBACK_INDEX, BUCKET_HANDLE + 1, NETEM_HANDLE, LinkProperties(), 1)
        with rtnetlink.connect() as connection:
            try:
                connection.apply([_put_bucket(LOOPBACK_INDEX, ETHERNET_MTU), child])
            except rtnetlink.RtnetlinkError:
                return False
        return True

    return namespaces.call_in_new(attempt)


def put(sender: End, properties: LinkProperties) -> None:
    """Shape what an interface sends; waiting packets and counters stay. Raises LinkError."""
    link = sender.require()
    root = _root(sender)
    if root and root.kind != "tbf":
        raise LinkError(f"{sender} has the qdisc {root.kind}, which shaping would replace: delete it with `tc qdisc del` first")
    bucket = root.handle if root else BUCKET_HANDLE
    requests = [_put_bucket(link.index, link.mtu)] if bucket == BUCKET_HANDLE else []
    sender.configure(*requests, emulation.put_netem(link.index, bucket + 1, NETEM_HANDLE, properties, packet_limit(properties)))


def remove(sender: End) -> None:
    """Undo `put`. Packets that wait are lost."""
    root = _root(sender)
    if root and root.handle == BUCKET_HANDLE:
        sender.configure(emulation.delete_root(root.link, root.handle))
    elif root and counters(sender) is not None:  # a bucket whose child is deleted drops everything
        sender.configure(emulation.put_fifo(root.link, root.handle + 1, root.limit))


def counters(sender: End) -> Counters | None:
    """Return the counters of an interface, or None if it is not shaped."""
    qdisc = next((qdisc for qdisc in _qdiscs(sender) if qdisc.handle == NETEM_HANDLE), None)
    return Counters(qdisc.sent + qdisc.queued + qdisc.dropped, qdisc.dropped) if qdisc else None


def _put_bucket(index: int, mtu: int) -> rtnetlink.Request:
    burst = max(mtu, ETHERNET_MTU) + HEADROOM_BYTES
    return qdiscs.put_bucket(index, qdiscs.TokenBucket(emulation.UNLIMITED_RATE, burst), burst, BUCKET_HANDLE)


def _root(sender: End) -> Qdisc | None:
    """The kernel's default qdiscs have no handle, and do not count."""
    return next((qdisc for qdisc in _qdiscs(sender) if qdisc.parent == qdiscs.ROOT and qdisc.handle), None)


def _qdiscs(sender: End) -> list[Qdisc]:
    link = sender.find()
    if link is None:
        return []
    with rtnetlink.connect(sender.netns) as connection:
        return [qdisc for qdisc in connection.qdiscs(emulation.qdisc) if qdisc.link == link.index]
