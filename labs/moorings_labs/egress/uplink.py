"""The switch as a router: a tap device that slirp4netns serves, and address translation towards it. All in the switch's namespace.

Source: slirp4netns(1) (its gateway is the range's address 2, the guest usually 100); nft(8).
"""

from collections.abc import Collection
from contextlib import suppress
from ipaddress import IPv4Network

from moorings_core.base import programs
from moorings_core.kernel import sysctl
from moorings_core.kernel.namespaces import call_in
from moorings_core.kernel.nftables import libnftables
from moorings_core.kernel.wiring.plan import Interface, Namespace, NextHop, Route
from moorings_labs.layout import Layout
from moorings_labs.networking import egress_layout, network
from moorings_labs.rootless import mode as rootless

TAP = "uplink"
TABLE = "ip egress"
NO_TABLE = f"add table {TABLE}\ndelete table {TABLE}\n"
LINK_LOCAL = "169.254.0.0/16"
"""Not forwarded: a cloud's metadata service hands out the machine's credentials there"""
TRANSIT = IPv4Network("169.254.77.0/24")
"""slirp4netns' default, 10.0.2.0/24, would hide the LAN of a machine in VirtualBox or QEMU"""


def namespace(layout: Layout) -> str:
    """Return the path of the switch's network namespace."""
    return str(network.NETNS / layout.switch)


def slirp_command(layout: Layout, ready: int) -> list[str]:
    """Return the command that serves the tap device until its standard input ends. ready: the descriptor that gets a byte once it does."""
    confinement = ["--disable-host-loopback", "--disable-dns", "--enable-sandbox", "--enable-seccomp"]
    options = [f"--cidr={TRANSIT}", f"--ready-fd={ready}", "--exit-fd=0", "--netns-type=path"]
    # The sandbox unmounts its old root. Where mounts are shared, as under systemd, that would unmount the machine's /proc and /sys.
    apart = ["unshare", "--mount", "--propagation=slave"]
    return [*apart, programs.find("slirp4netns") or "slirp4netns", *confinement, *options, namespace(layout), TAP]


def ruleset(layout: Layout, cluster_ranges: Collection[str], relayed_ports: Collection[int]) -> str:
    """Return the switch's rules. Addresses of pods and Services that no node has claimed must not reach the machine's network. Pure."""
    lines = [
        f"add table {TABLE}",
        f"add chain {TABLE} machine {{ type nat hook prerouting priority -100; }}",
        *(f"add rule {TABLE} machine tcp dport {port} accept" for port in relayed_ports),
        f"add rule {TABLE} machine ip daddr {egress_layout.host(layout)} meta l4proto {{ tcp, udp }} dnat to {layout.address(254)}",
        f"add chain {TABLE} forward {{ type filter hook forward priority 0; }}",
        *(f"add rule {TABLE} forward oifname {TAP} ip daddr {cidr} drop" for cidr in (LINK_LOCAL, *cluster_ranges) if ":" not in cidr),
        f"insert rule {TABLE} forward ip daddr {layout.address(254)} accept",
        f"add chain {TABLE} source {{ type nat hook postrouting priority 100; }}",
        f"add rule {TABLE} source oifname {TAP} snat to {TRANSIT[100]}",
    ]
    return NO_TABLE + "\n".join(lines)


def make(layout: Layout, cluster_ranges: Collection[str], relayed_ports: Collection[int]) -> None:
    """Create what is missing of the uplink. Raises NetworkError. Blocks."""
    call_in(namespace(layout), _forward)
    tap = Interface(TAP, "tap", TAP, (f"{TRANSIT[100]}/{TRANSIT.prefixlen}", f"{egress_layout.host(layout)}/32"))
    rules = ruleset(layout, cluster_ranges, relayed_ports)
    destinations = ["0.0.0.0/0"]
    if rootless.is_active():  # the real machine lacks the address, and would send such packets to its router
        rules += f"\nadd rule {TABLE} source ip daddr {layout.address(254)} ct status dnat masquerade"
    else:
        destinations.append(f"{layout.address(254)}/32")
    routes = tuple(Route(destination, (NextHop(TAP, str(TRANSIT[2])),)) for destination in destinations)
    libnftables.run_sync(rules, netns=namespace(layout))
    network.ensure([Namespace(layout.switch, (tap,), routes)])


def remove(layout: Layout) -> None:
    """Remove the uplink, if there is one; its addresses and routes go with it. Raises NetworkError. Blocks."""
    if network.has_link(layout.switch, TAP):
        network.remove_link(layout.switch, TAP)
        libnftables.run_sync(NO_TABLE, netns=namespace(layout))


def _forward() -> None:
    """A new namespace inherits the machine's IPv4 settings, so each one that matters is set. Source: ip-sysctl.rst."""
    sysctl.ensure("net/ipv4/ip_forward", 1)
    for link in ("all", "br0"):
        sysctl.ensure(f"net/ipv4/conf/{link}/arp_ignore", 0)
        sysctl.ensure(f"net/ipv4/conf/{link}/proxy_arp", 0)
    with suppress(FileNotFoundError):  # with br_netfilter, the rules would have all traffic between nodes tracked and reassembled
        sysctl.ensure("net/bridge/bridge-nf-call-iptables", 0)
