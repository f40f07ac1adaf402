"""How exact a lab's links are: delay, rate and loss through a bridge, by netem or the relay, whichever this kernel gets.

Run: python -m tests.bench.bench_links
"""

from __future__ import annotations

import statistics

from moorings_core.ports.links import LinkProperties
from moorings_labs.links import netem
from tests.bench import report
from tests.support.two_hosts import RIGHT, RIGHT6, two_hosts

PINGS = 1000
DELAY_MS = 20


def main() -> None:
    """Print the figures."""
    print("by", "netem" if netem.is_available() else "the relay")
    with two_hosts(bridged=True) as hosts:
        if hosts.run("left", "chrt", "--fifo", "2", "echo", "permitted", check=False):
            hosts.ping_prefix = ("chrt", "--fifo", "2")  # or ping's own wait for a core counts as delay
        hosts.shaper.apply(hosts.port, hosts.host, LinkProperties(delay=DELAY_MS / 1000))
        for family, address in (("IPv4", RIGHT), ("IPv6", RIGHT6)):
            errors = [100 * abs(trip / DELAY_MS - 1) for trip in hosts.ping(address, PINGS, 0.013).values()]
            assert len(errors) == PINGS
            report.figure(f"error of a link's 20 ms delay, {family}, p50", statistics.median(errors), "%")
            report.figure(f"error of a link's 20 ms delay, {family}, p99", statistics.quantiles(errors, n=100)[98], "%", "<= 5")
        for megabits in (10, 100):
            hosts.shape(rate=megabits * 10**6, delay=0.005)
            report.figure(f"TCP over a link of {megabits} Mbit/s", hosts.transfer(megabits * 500_000) / 1e6, "Mbit/s")
        hosts.shape(delay=0.001)
        report.figure("TCP over a link with 1 ms and no rate", hosts.transfer(200_000_000) / 1e6, "Mbit/s")
        hosts.shape()
        hosts.shape(loss=0.5)
        hosts.transfer(100_000_000)
        counters = hosts.shaper.counters(hosts.port, hosts.host)
        report.figure("packets lost at 0.5 %", 100 * counters.dropped / counters.packets, "%")


if __name__ == "__main__":
    main()
