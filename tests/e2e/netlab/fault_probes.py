"""Datagrams that show what a fault does."""

import json
import socket
import time
from contextlib import suppress

from moorings_core.kernel.namespaces import call_in
from moorings_labs import endpoints
from moorings_labs.lab import find_lab

IP_MTU_DISCOVER = 10
IP_PMTUDISC_PROBE = 3
"""Forbids fragments, and ignores what was learnt of the path. Source: ip(7)"""


def arrivals(lab, source, destination, count=1, *, size=1, ipv6=False, silence=0.3):
    """Send datagrams at once, and return after how many seconds each has arrived."""
    ends = [endpoints.resolve(find_lab(lab.name), name) for name in (source, destination)]
    family = socket.AF_INET6 if ipv6 else socket.AF_INET
    sender, receiver = (call_in(end.netns, lambda: socket.socket(family, socket.SOCK_DGRAM)) for end in ends)
    seconds = []
    with sender, receiver:
        receiver.bind((ends[1].addresses[-1 if ipv6 else 0], 0))
        receiver.settimeout(silence)
        sender.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, IP_PMTUDISC_PROBE)
        start = time.monotonic()
        for _ in range(count):
            sender.sendto(bytes(size), receiver.getsockname())
        with suppress(TimeoutError):
            while len(seconds) < count:
                receiver.recv(1)
                seconds.append(time.monotonic() - start)
    return seconds


def reaches(lab, source, destination, **options):
    return bool(arrivals(lab, source, destination, silence=5, **options))


def is_cut(lab, source, destination, **options):
    return not arrivals(lab, source, destination, 5, **options)


def listed(lab, *flags):
    return {fault["id"]: fault for fault in json.loads(lab.moorings("fault", "list", "-o", "json", *flags).stdout)["faults"]}
