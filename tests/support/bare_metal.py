"""Nodes on one switch that answer for load balancer addresses, each speaker in a process of its own that can be frozen. Needs root."""

from __future__ import annotations

import contextlib
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections import deque
from collections.abc import Iterator
from pathlib import Path

from moorings_cloud.metal import arp
from moorings_testing import netlab

ADDRESS, ADDRESS6 = "172.31.0.200", "fd31::c8"
ETH_P_ARP = 0x0806
PAUSE = 0.3
ROOT = Path(__file__).parents[2]
IGNORES_ANNOUNCEMENTS = f"""
table arp filter {{
    chain input {{
        type filter hook input priority 0;
        arp saddr ip {ADDRESS} arp daddr ip {ADDRESS} counter drop
    }}
}}
table ip6 filter {{
    chain input {{
        type filter hook input priority 0;
        icmpv6 type nd-neighbor-advert ip6 daddr ff02::1 counter drop
    }}
}}
"""
"""A firewall that makes a router ignore gratuitous ARP and unsolicited neighbour advertisements"""


class Segment(netlab.Net):
    """Nodes and a router on one switch: n1 = 172.31.0.11 and fd31::11, n2 = 172.31.0.12 and fd31::12, client = 172.31.0.1 and fd31::1.

    The client is the nodes' default gateway.
    """

    def build(self) -> None:
        """Make the namespaces."""
        self.servers: list[netlab.Server] = []
        self.add("switch")
        self.ip("switch", "link add name sw0 type bridge", "link set sw0 up")
        for number, name in ((1, "client"), (11, "n1"), (12, "n2")):
            self.add(name)
            self.ip("switch", f"link add {name} type veth peer name eth0 netns {self.prefix}-{name}", f"link set {name} master sw0 up")
            self.ip(name, f"addr add 172.31.0.{number}/24 dev eth0", "link set eth0 up", "route add default via 172.31.0.1")
            self.ip(name, f"addr add fd31::{number}/64 dev eth0 nodad")
            self.sysctl(name, "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1")

    def add_outside(self) -> None:
        """Add the host `outside` = 172.30.0.2 and fd30::2, which reaches the nodes through the client alone."""
        self.add("outside")
        self.ip("client", f"link add out type veth peer name eth0 netns {self.prefix}-outside", "addr add 172.30.0.1/24 dev out")
        self.ip("client", "addr add fd30::1/64 dev out nodad", "link set out up")
        self.ip("outside", "addr add 172.30.0.2/24 dev eth0", "addr add fd30::2/64 dev eth0 nodad", "link set eth0 up")
        self.ip("outside", "route add default via 172.30.0.1", "route add default via fd30::1")
        for name in ("n1", "n2"):
            self.ip(name, "route add default via fd31::1")

    def serve(self, name: str, port: int = 8080) -> None:
        """Start a server that says its name."""
        self.servers.append(netlab.Server(self.path(name), name, port))

    def serve_directly(self, name: str, port: int) -> None:
        """Let a node's own server answer at the load balancer's addresses: no proxy is needed then."""
        self.sysctl(name, "net.ipv4.conf.all.arp_ignore=1", "net.ipv4.conf.all.arp_announce=2")
        self.ip(name, f"addr add {ADDRESS}/32 dev lo", f"addr add {ADDRESS6}/128 dev lo nodad")
        self.serve(name, port)

    def mac(self, name: str) -> str:
        """Return the hardware address of a node."""
        return self.run(name, "cat", "/sys/class/net/eth0/address").strip()

    def neighbour(self, address: str) -> str:
        """Return the hardware address that the client knows for an address."""
        words = self.run("client", "ip", "neigh", "show", address).split()
        return words[words.index("lladdr") + 1] if "lladdr" in words else ""

    def close(self) -> None:
        """End the servers and remove the namespaces."""
        for server in self.servers:
            server.close()
        super().close()


@contextlib.contextmanager
def segment() -> Iterator[Segment]:
    """Make the segment, and remove it at the end."""
    made = Segment()
    try:
        made.build()
        yield made
    finally:
        made.close()


class Speakers:
    """The speakers of nodes, each with an API server of its own, as if it could not ask anybody."""

    def __init__(self, where: Segment, *names: str) -> None:
        command = [sys.executable, "-m", "tests.support.speaker_process"]
        self._processes = {
            name: subprocess.Popen([*command, where.path(name), name, ADDRESS, ADDRESS6], stdout=subprocess.PIPE, text=True, cwd=ROOT)
            for name in names
        }
        for process in self._processes.values():
            assert process.stdout is not None and process.stdout.readline() == "ready\n"

    def signal(self, name: str, number: int) -> None:
        """Send a signal: SIGSTOP freezes a node's speaker, SIGCONT lets it go on."""
        os.kill(self._processes[name].pid, number)

    def close(self) -> None:
        """End the processes."""
        for process in self._processes.values():
            process.send_signal(signal.SIGCONT)
            process.terminate()
        for process in self._processes.values():
            process.wait(10)
            assert process.stdout is not None
            process.stdout.close()


class WhoHas:
    """Asks by ARP every few milliseconds who has the address, from a node or the client, and notes who answers when."""

    def __init__(self, where: Segment, name: str, own: str) -> None:
        self._socket = where.call(name, lambda: socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ARP)))
        self._socket.bind(("sw0" if name == "switch" else "eth0", ETH_P_ARP))
        self._socket.settimeout(0.01)
        self._question = arp.request(self._socket.getsockname()[4], socket.inet_aton(own), socket.inet_aton(ADDRESS))
        self.answers: deque[tuple[float, str]] = deque()
        self._ends = threading.Event()
        self._thread = threading.Thread(target=self._ask)
        self._thread.start()

    def _ask(self) -> None:
        while not self._ends.is_set():
            self._socket.send(self._question)
            end = time.monotonic() + 0.02
            while time.monotonic() < end:
                with contextlib.suppress(TimeoutError):
                    frame = self._socket.recv(128)
                    if frame[20:22] == b"\x00\x02" and frame[28:32] == socket.inet_aton(ADDRESS) != frame[38:42]:
                        self.answers.append((time.monotonic(), frame[22:28].hex(":")))

    def close(self) -> None:
        """Stop asking."""
        self._ends.set()
        self._thread.join()
        self._socket.close()

    def longest_double(self) -> float:
        """Return for how long two hardware addresses answered at the same time, at the most."""
        times = self._times()
        pairs = (
            (one, two)
            for mac, spells in times.items()
            for other, others in times.items()
            if mac < other
            for one in spells
            for two in others
        )
        return max((min(one[1], two[1]) - max(one[0], two[0]) for one, two in pairs), default=0.0)

    def _times(self) -> dict[str, list[tuple[float, float]]]:
        """Return from when to when each hardware address answered without a pause."""
        found: dict[str, list[tuple[float, float]]] = {}
        for when, mac in self.answers:
            spells = found.setdefault(mac, [])
            begun = spells.pop()[0] if spells and when - spells[-1][1] < PAUSE else when
            spells.append((begun, when))
        return found
