"""What the tests of swaps and restarts send with `lab.mixed_load`. An address is HOST:PORT, where `places.echoing` or httpd listens."""

import os

from moorings_labs.instruments.loads.traffic import Traffic

TCP_SECONDS = 10
DATAGRAM_SECONDS = 60
"""A datagram is sent once, so no timeout hides its loss. It may wait in a socket while the server restarts"""


def pages(url: str, rate: float, *, keep_alive: bool = False) -> Traffic:
    return Traffic(url, rate, TCP_SECONDS, keep_alive)


def connections(address: str, rate: float) -> Traffic:
    """Each one waits for the echo server's greeting."""
    return Traffic(f"tcp://{address}", rate, TCP_SECONDS, expect="\n")


def stream(address: str, rate: float = 100) -> Traffic:
    return Traffic(f"echo://{address}", rate, TCP_SECONDS)


def bulk(address: str) -> Traffic:
    """3 MB a second in each direction, in packets of full size."""
    return Traffic(f"echo://{address}", 50, TCP_SECONDS, payload=os.urandom(60_000))


def datagrams(address: str) -> Traffic:
    return Traffic(f"udp://{address}", 100, DATAGRAM_SECONDS, keep_alive=True)


def queries(server: str, name: str) -> Traffic:
    return Traffic(f"dns://{server}/{name}", 100, DATAGRAM_SECONDS, keep_alive=True)


def lookups(server: str, name: str, rate: float) -> Traffic:
    """Each from a new port, as resolvers ask."""
    return Traffic(f"dns://{server}/{name}", rate, TCP_SECONDS)
