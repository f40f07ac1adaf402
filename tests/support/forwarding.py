"""The kernel's count of forwarded packets, which leaves out those that tc programs redirect."""

from pathlib import Path

from moorings_core.kernel.namespaces import call_in

COUNTERS = Path("/proc/thread-self/net")


def forwarded_packets(netns: str) -> int:
    """Return how many packets of both families the IP stack of a namespace has forwarded."""

    def read() -> int:
        names, values, *_ = map(str.split, (COUNTERS / "snmp").read_text().splitlines())
        six = dict(map(str.split, (COUNTERS / "snmp6").read_text().splitlines()))
        return int(values[names.index("ForwDatagrams")]) + int(six["Ip6OutForwDatagrams"])

    return call_in(netns, read)
