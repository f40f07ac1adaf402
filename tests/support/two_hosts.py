"""Two hosts with a bridge or a router between them, and timed traffic.

left (eth0) -- (left) middle (right) -- (eth0) right
"""

import re
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from moorings_core.ports.links import LinkProperties
from moorings_labs.links.ends import End
from moorings_labs.links.shaper import Shaper
from moorings_testing.netlab import Net

RIGHT = "10.9.2.2"
RIGHT6 = "fd09:2::2"


class TwoHosts(Net):
    def __init__(self, *, bridged: bool) -> None:
        super().__init__()
        self.bridged = bridged
        self.ping_prefix: tuple[str, ...] = ()
        self.shaper = Shaper(self.directory)
        self.port = End(self.path("middle"), "right")
        self.host = End(self.path("right"), "eth0")

    def build(self) -> None:
        self.add("middle")
        self.sysctl("middle", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1", "net.ipv6.conf.default.accept_dad=0")
        self.run("middle", "sysctl", "-qew", "net.bridge.bridge-nf-call-iptables=0", "net.bridge.bridge-nf-call-ip6tables=0")
        self.ip("middle", "link add br0 up type bridge mcast_snooping 0")
        self.plug("left", 1)
        self.plug("right", 2)

    def plug(self, name: str, number: int) -> None:
        self.add(name)
        four = f"10.9.{number}."
        six = f"fd09:{number}::"
        self.ip("middle", f"link add {name} up type veth peer name eth0 address 02:00:00:00:00:0{number} netns {self.prefix}-{name}")
        self.ip(name, "link set eth0 up", f"address add {four}2/24 dev eth0", f"address add {six}2/64 dev eth0 nodad")
        if self.bridged:
            self.ip("middle", f"link set {name} master br0")
            self.ip(name, "route add 10.9.0.0/16 dev eth0", "route add fd09::/16 dev eth0")
        else:
            self.ip("middle", f"address add {four}1/24 dev {name}", f"address add {six}1/64 dev {name}")
            self.ip(name, f"route add default via {four}1", f"route add default via {six}1")

    def shape(self, **properties) -> None:
        """Give both directions of the right link properties."""
        self.shaper.apply(self.port, self.host, LinkProperties(**properties))
        self.shaper.apply(self.host, self.port, LinkProperties(**properties))

    def ping(self, address: str = RIGHT, count: int = 5, interval: float = 0.02) -> dict[int, float]:
        """Return the round trips from the left in milliseconds, by sequence number in the order of arrival."""
        output = self.run("left", *self.ping_prefix, "ping", "-n", "-W2", f"-c{count}", f"-i{interval}", address, check=False)
        return {int(number): float(trip) for number, trip in re.findall(r"icmp_seq=(\d+) .*time=([\d.]+)", output)}

    def transfer(self, size: int, address: str = RIGHT, timeout: float = 20) -> float:
        """Send bytes from left to right by TCP; return bits a second. Raises TimeoutError."""
        with self.socket("right", address, socket.SOCK_STREAM) as listener, ThreadPoolExecutor(1) as thread:
            listener.bind((address, 0))
            listener.listen()
            with self.connect("left", address, listener.getsockname()[1], timeout) as sender, listener.accept()[0] as receiver:
                receiver.settimeout(timeout)
                start = time.monotonic()
                thread.submit(sender.sendall, bytes(size))
                with receiver.makefile("rb") as stream:
                    assert len(stream.read(size)) == size
                return size * 8 / (time.monotonic() - start)


@contextmanager
def two_hosts(*, bridged: bool):
    hosts = TwoHosts(bridged=bridged)
    try:
        hosts.build()
        for address in (RIGHT, RIGHT6):
            hosts.run("left", "ping", "-c1", "-i0.1", "-w20", address)
        yield hosts
    finally:
        hosts.shaper.stop()
        hosts.close()
