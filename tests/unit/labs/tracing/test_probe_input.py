"""What `trace` and `reachability` accept, and what they refuse before anything is sent."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_labs.endpoints import Endpoint
from moorings_labs.tracing.destinations import BadProbe, Destination, PortSpec, check_limits, parse_port, split_port
from moorings_labs.tracing.packets import parse

DNS = Destination("svc/dns", ("10.96.0.10",), (PortSpec("udp", 53), PortSpec("tcp", 53)), ("192.0.2.1",))


def source(kind):
    return Endpoint("a", kind, "", "a", ("10.0.0.1",))


@pytest.mark.parametrize(
    ("text", "parts"),
    [("web", ("web", "")), ("a/svc/b:udp/53", ("a/svc/b", "udp/53")), ("fd::80", ("fd::80", "")), ("[fd::]:80", ("fd::", "80"))],
)
def test_a_port_is_split_off(text, parts):
    assert split_port(text) == parts


@pytest.mark.parametrize("port", [0, 65536, -1, "http", "icmp/1", "sctp/1", "tcp/udp", "1/2", "²", "tcp/"])
def test_a_bad_port_is_refused(port):
    with pytest.raises(BadProbe, match="expected a port"):
        parse_port(port)


@pytest.mark.parametrize("options", [(79, 4, 1), (65001, 4, 1), (0, 5, 1), (0, 4, 0), (0, 4, 61), (0, 4, float("nan"))])
def test_options_have_limits(options):
    with pytest.raises(BadProbe):
        check_limits(*options)


@pytest.mark.parametrize(("port", "expected"), [("", ("udp", 53)), (53, ("udp", 53)), ("TCP", ("tcp", 53)), (54, ("tcp", 54))])
def test_a_service_completes_protocol_and_port(port, expected):
    probe = DNS.probe(source("pod"), parse_port(port), 0, None)
    assert (probe.protocol, probe.port) == expected


def test_a_host_gets_the_load_balancers_address():
    assert [DNS.probe(source(kind), PortSpec(), 0, None).address for kind in ("node", "host")] == ["10.96.0.10", "192.0.2.1"]


@pytest.mark.parametrize(("kind", "family", "message"), [("machine", 4, "cannot be a source"), ("pod", 6, "has no IPv6 address")])
def test_an_impossible_probe_is_refused(kind, family, message):
    with pytest.raises(BadProbe, match=message):
        DNS.probe(source(kind), PortSpec(), 0, family)


@given(st.sampled_from(b"\x40\x45\x4f\x60"), st.sampled_from([1, 6, 17, 58]), st.binary(min_size=15, max_size=120))
def test_a_malformed_packet_does_not_end_a_trace(first, protocol, rest):
    packet = parse(bytes([first, 0, 0, 0, 0, 0, protocol * (first == 0x60), 0, 0, protocol]) + rest)
    assert packet is None or str((packet.quoted or packet).inner).endswith("bytes")
