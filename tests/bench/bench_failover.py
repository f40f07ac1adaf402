"""How long a load balancer's address is without an answer when the node that answers for it freezes or loses its link.

Two nodes on one switch, each speaker in a process of its own, and a client behind a router that ignores announcements (gratuitous ARP). A
frozen node is stopped whole: its speaker by SIGSTOP, its kernel by the end of its link, so that nothing answers in its place.
"""

from __future__ import annotations

import contextlib
import signal
import time

from tests.support.bare_metal import ADDRESS, IGNORES_ANNOUNCEMENTS, Segment, Speakers, segment

from .report import figure, spread

ROUNDS = 6


def answer(where: Segment, but: str = "") -> str:
    """Ask until a node answers, and not `but`."""
    while True:
        with contextlib.suppress(OSError):
            name = where.tcp("outside", ADDRESS, 80, 0.05).split()[0]
            if name != but:
                return name


def main() -> None:
    """Measure and print."""
    with segment() as where:
        where.add_outside()
        where.run("client", "nft", IGNORES_ANNOUNCEMENTS)
        for name in ("n1", "n2"):
            where.serve_directly(name, 80)
        speakers = Speakers(where, "n1", "n2")
        try:
            for what, stops in (("its node freezes", True), ("its node's link is cut", False)):
                found = [_round(where, speakers, stops=stops) for _ in range(ROUNDS)]
                spread(f"load balancer address without an answer, {what}", found, "s", "< 2")
                figure(f"load balancer address without an answer, {what}, most", max(found), "s", "< 2")
        finally:
            speakers.close()


def _round(where: Segment, speakers: Speakers, *, stops: bool) -> float:
    """Take a node away, return after how many seconds the other answers, and bring it back."""
    first = answer(where)
    begun = time.monotonic()
    if stops:
        speakers.signal(first, signal.SIGSTOP)
    where.ip("switch", f"link set {first} nomaster")
    answer(where, but=first)
    took = time.monotonic() - begun
    if stops:
        speakers.signal(first, signal.SIGCONT)
    where.ip("switch", f"link set {first} master sw0")
    end = time.monotonic() + 1
    while time.monotonic() < end:
        answer(where)
    return took


if __name__ == "__main__":
    main()
