"""Packets on the command line are parsed, never run."""

import pytest
from scapy.layers.dns import DNSQR
from scapy.layers.inet import IP, TCP

from moorings_labs.instruments.errors import BadArgument
from moorings_labs.instruments.packets import notation

pytestmark = pytest.mark.netns


def parse(text):
    return notation.parse(text, lambda name, version: {("web", 4): "192.0.2.1", ("web", 6): "2001:db8::1"}[name, version])


def test_the_text_means_what_it_does_in_scapy():
    packet = parse('IP(src="web", dst=["web"], ttl=(1, 2))/TCP(flags="SA", options=[("MSS", 900)])/("x" * 3)/Raw(b"\\0")')
    expected = IP(src="192.0.2.1", dst="192.0.2.1", ttl=(1, 2)) / TCP(flags="SA", options=[("MSS", 900)]) / b"xxx\0"
    assert list(map(bytes, packet)) == list(map(bytes, expected))
    query = parse('IPv6(dst="web")/UDP()/DNS(qd=[DNSQR(qname="shop")])')
    assert (query.dst, query[DNSQR].qname) == ("2001:db8::1", b"shop.")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("print()", "no layer print"),
        ("IP().show()", "column 1"),
        ("IP(ttl=len('a'))", "column 8"),
        ("IP(post_transform=1)", "no field"),
        ("Tcp()", "did you mean TCP"),
        ("TCP(flags='?')", "bad value"),
        ("IP(", "cannot read"),
        ("'text'", "no layer"),
        ("IP()/('x' * 70000)", "at most"),
        pytest.param("IP()/" * 400 + "IP()", "at most", id="deep"),
    ],
)
def test_other_text_is_refused(text, message):
    with pytest.raises(BadArgument, match=message):
        parse(text)
