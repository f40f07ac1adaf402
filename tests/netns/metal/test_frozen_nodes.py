"""Nodes that freeze or lose their link: who answers for a load balancer's address, and how soon."""

import contextlib
import signal
import time

import pytest
from tests.support.bare_metal import ADDRESS, ADDRESS6, IGNORES_ANNOUNCEMENTS, Speakers, WhoHas

from moorings_cloud.metal.ownership import BEAT

pytestmark = [pytest.mark.netns, pytest.mark.alone]
SOON = 2.0
"""Seconds within which an address has to be served again"""


@pytest.fixture
def speakers(segment):
    segment.add_outside()
    for name in ("n1", "n2"):
        segment.serve_directly(name, 80)
    made = Speakers(segment, "n1", "n2")
    yield made
    made.close()


def answer(segment, *, but: str = "", address: str = ADDRESS, where: str = "outside") -> tuple[str, float]:
    """Ask until a node answers, and not `but`; return its name, and how long that took."""
    begun = time.monotonic()
    while time.monotonic() < begun + 20:
        with contextlib.suppress(OSError):
            name = segment.tcp(where, address, 80, 0.1).split()[0]
            if name != but:
                return name, time.monotonic() - begun
    raise AssertionError(f"nobody but {but} answers at {address}")


def test_case_19_an_owner_that_is_frozen_and_resumed_never_answers_beside_its_successor_and_a_router_that_ignores_gratuitous_arp(
    segment, speakers
):
    """The router's neighbour entry is in use all the time: it would keep it for as long as the old node's kernel answers."""
    segment.run("client", "nft", IGNORES_ANNOUNCEMENTS)
    first, _ = answer(segment)
    second = {"n1": "n2", "n2": "n1"}[first]
    asking = WhoHas(segment, "switch", "172.31.0.77")
    try:
        for address in (ADDRESS, ADDRESS6):
            assert answer(segment, address=address)[0] == first, "both addresses of a Service are on one node"
        speakers.signal(first, signal.SIGSTOP)
        for address in (ADDRESS, ADDRESS6):
            name, took = answer(segment, but=first, address=address)
            print(f"{address} moved {took:.2f} s after the node froze, at a router that ignores announcements")
            assert name == second and took < SOON
        speakers.signal(first, signal.SIGCONT)
        end = time.monotonic() + 2
        while time.monotonic() < end:
            assert answer(segment)[0] == second, "the resumed node gives way"
    finally:
        asking.close()
    assert {mac for _, mac in asking.answers} == {segment.mac(first), segment.mac(second)}
    print(f"two answered for {asking.longest_double():.3f} s")
    assert asking.longest_double() <= BEAT
    assert "packets 0" not in segment.run("client", "nft", "list", "table", "arp", "filter"), "announcements were ignored"


def test_a_node_whose_link_is_cut_is_replaced_and_gives_way_when_it_is_back(segment, speakers):
    first, _ = answer(segment)
    second = {"n1": "n2", "n2": "n1"}[first]
    segment.ip("switch", f"link set {first} nomaster")  # its own end stays up
    name, took = answer(segment, but=first)
    print(f"served again {took:.2f} s after the link was cut")
    assert name == second and took < SOON
    asking = WhoHas(segment, "switch", "172.31.0.77")
    try:
        segment.ip("switch", f"link set {first} master sw0")
        end = time.monotonic() + 2
        while time.monotonic() < end:
            answer(segment)
    finally:
        asking.close()
    assert asking.longest_double() <= BEAT + 0.1, "a beat, and what a busy machine takes to hear it"
    assert answer(segment)[0] == second
