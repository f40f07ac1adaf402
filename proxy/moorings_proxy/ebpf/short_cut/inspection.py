"""Reads from the kernel which pods may take the short cut. Blocking; works in the caller's network namespace.

It evaluates no policy: a pod is left out if the rules would so much as look at it, and all are if there are rules that it does not know.
"""

import socket
import zlib
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from ipaddress import ip_address
from pathlib import Path

from moorings_core.kernel import nftables, rtnetlink
from moorings_core.kernel.nftables.wire import IPV4, IPV6
from moorings_core.kernel.rtnetlink import Link
from moorings_core.kernel.rtnetlink.monitor import POD_LINKS
from moorings_core.kernel.rtnetlink.qdiscs import TCMSG

INET = 1
NETDEV = 5
NETWORK = "moorings_net"
PROXY = "moorings_ebpf"
ISOLATED = ("in", "out", "cluster_in", "cluster_out")
SELECTING_SETS = {"moorings_policy": ISOLATED, "moorings_policy_guard": ISOLATED, NETWORK: ("egress",)}
"""By table, the sets of pod addresses for which it has further rules"""
KNOWN_TABLES = {*SELECTING_SETS, PROXY, f"{PROXY}_guard", "moorings_egress", "moorings-metal"}
"""The last two see only the egress tunnel and load balancer addresses"""
CLEARTEXT_GUARD = "cleartext_out"
LEGACY_TABLES = (Path("/proc/thread-self/net/ip_tables_names"), Path("/proc/thread-self/net/ip6_tables_names"))
NO_UPLINKS = ("lo", "moorings.eg")
INGRESS_QDISC = 0xFFFFFFF1
ETHERNET_MAC_LENGTH = len("ee:ee:ee:ee:ee:ee")


@dataclass(frozen=True, slots=True)
class Pod:
    """One address of a pod, with the pod's MAC and the node's end of its link."""

    address: str
    mac: str
    link: Link


@dataclass(frozen=True, slots=True)
class Clearance:
    """What may take the short cut."""

    pods: Sequence[Pod] = ()
    uplinks: Sequence[int] = ()
    frontends: Sequence[str] = ()
    """Addresses of nodes and Services, which with `underlay` may lie in a pod CIDR"""
    obstacle: str = ""
    """Why nothing may"""


def pod_id(link: Link) -> int:
    """Return what tells a pod from the next one with its address and index: the link's name is a hash of the sandbox's ID."""
    return zlib.crc32(link.name.encode())


def present_pod_ids() -> set[int]:
    """Return the IDs of all pods of the node."""
    with rtnetlink.connect() as node:
        return {pod_id(link) for link in node.links() if link.index >= POD_LINKS}


def inspect(rules: nftables.Connection) -> Clearance:
    """Return what may take the short cut now. Raises OSError, RtnetlinkError."""
    if obstacle := next(_obstacles(rules), ""):
        return Clearance(obstacle=obstacle)
    with rtnetlink.connect() as node:
        shaped = set(node.qdiscs(_shaped_link))
        links = {link.index: link for link in node.links() if link.up and not link.master and link.index not in shaped}
        neighbours = [entry for family in (socket.AF_INET, socket.AF_INET6) for entry in node.neighbours(family, first=POD_LINKS)]
    pods = [Pod(str(entry.address), entry.mac, links[entry.link]) for entry in neighbours if entry.permanent and entry.link in links]
    selected = set(_selected_addresses(rules))
    return Clearance(
        pods=[pod for pod in pods if pod.address not in selected and not ip_address(pod.address).is_multicast],
        uplinks=[link.index for link in links.values() if _is_uplink(link)],
        frontends=list(_frontends(rules)),
    )


def _obstacles(rules: nftables.Connection) -> Iterator[str]:
    tables = {name for family in (INET, IPV4, IPV6, NETDEV) for name in rules.tables(family)}
    for name in sorted(tables - KNOWN_TABLES):
        yield f"the nftables table {name} has to see packets"
    for name in sorted({NETWORK, PROXY} - tables):
        yield f"the nftables table {name} is missing"
    if any(path.exists() and path.read_text() for path in LEGACY_TABLES):
        yield "iptables-legacy has to see packets"
    if rules.rules(INET, NETWORK, CLEARTEXT_GUARD):
        yield "pod traffic is encrypted"


def _shaped_link(qdisc: bytes) -> int:
    """Return the link of a qdisc that the short cut would skip, or 0. A link's default qdisc has no handle."""
    _, link, handle, parent, _ = TCMSG.unpack_from(qdisc)
    is_skipped = parent == INGRESS_QDISC or (handle and link >= POD_LINKS)
    return int(link) if is_skipped else 0


def _is_uplink(link: Link) -> bool:
    return link.index < POD_LINKS and len(link.mac) == ETHERNET_MAC_LENGTH and link.name not in NO_UPLINKS


def _selected_addresses(rules: nftables.Connection) -> Iterator[str]:
    for table, names in SELECTING_SETS.items():
        for name in names:
            yield from _addresses(rules, nftables.SetSpec(INET, table, f"{name}4", 4))
            yield from _addresses(rules, nftables.SetSpec(INET, table, f"{name}6", 16))


def _frontends(rules: nftables.Connection) -> Iterator[str]:
    for name in ("vips", "nodes"):
        yield from _addresses(rules, nftables.SetSpec(IPV4, PROXY, name, 4))
        yield from _addresses(rules, nftables.SetSpec(IPV6, PROXY, name, 16))


def _addresses(rules: nftables.Connection, spec: nftables.SetSpec) -> Iterator[str]:
    with suppress(FileNotFoundError):  # a node without policies has no table for them
        yield from (str(ip_address(key)) for key in rules.dump(spec))
