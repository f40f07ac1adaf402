"""Captures and crafted packets in a lab. tshark judges the files."""

import json
import os
import signal
import socket

import pytest
from scapy.layers.dns import DNS, DNSQR
from scapy.layers.inet import ICMP, IP, TCP, UDP
from scapy.layers.inet6 import ICMPv6EchoReply, ICMPv6EchoRequest, IPv6
from scapy.layers.l2 import ARP, Dot1Q, Ether
from scapy.layers.vxlan import VXLAN

from moorings_core.config.resolv_conf import read_resolv_conf
from moorings_core.kernel import ethtool
from moorings_core.kernel.namespaces import call_in
from moorings_labs.cluster import run
from moorings_labs.instruments.captures import files
from moorings_labs.instruments.errors import IncompleteMeasurement, InstrumentError, InstrumentTimeout
from tests.e2e.lab.places import web
from tests.support.traffic import ask_tcp

from .instrument_lab import VXLAN_PORT, endpoint, is_running, python, stopped, verb

pytestmark = [pytest.mark.lab, pytest.mark.full_setup, pytest.mark.timeout(300)]
TUNNEL = f"udp port {VXLAN_PORT}"
PING = 'IP(dst="pod/web")/ICMP()'


@pytest.fixture(scope="module")
def lab(shop_lab):
    return shop_lab


def tshark(path, display_filter, *fields):
    options = ["-N", "n", "-d", f"udp.port=={VXLAN_PORT},vxlan", "-o", "tcp.check_checksum:TRUE", "-Y", display_filter, "-T", "fields"]
    result = run(["unshare", "--net", "tshark", "-r", str(path), *options, *(f"-e{field}" for field in fields)])
    return [tuple(line.split("\t")) for line in result.stdout.splitlines()]


def has_offload(lab, text):
    return call_in(endpoint(lab, text).netns, lambda: ethtool.transmit_checksum("eth0"))


def flood(lab, count):
    with call_in(endpoint(lab, "visitor").netns, lambda: socket.socket(type=socket.SOCK_DGRAM)) as sock:
        for _ in range(count):
            sock.sendto(bytes(60_000), ("127.0.0.1", 9))


def test_the_tunnel_is_decoded_and_tshark_names_even_a_pod_that_starts_later(lab):
    with lab.capture("node-1", TUNNEL) as packets:
        assert lab.send("visitor", PING)
        assert len(packets) == 2
        lab.apply(web("late", late="node-2"))
        lab.wait_ready("late")
        assert lab.send("visitor", 'IP(dst="pod/late")/ICMP()')
    assert [packet[VXLAN][ICMP].type for packet in packets] == [8, 0, 8, 0]
    assert packets[0][VXLAN][IP].src == lab.pod_ip("visitor")
    assert tshark(packets.path, "icmp.type == 8", "ip.src_host", "ip.dst_host", "frame.interface_name") == [
        ("node-1,visitor.default", f"node-2,{pod}.default", "eth0") for pod in ("web", "late")
    ]
    assert float(tshark(packets.path, "icmp", "frame.time_epoch")[0][0]) == pytest.approx(packets[0].time, abs=1e-5)
    with pytest.raises(InstrumentTimeout, match="4 packets"):
        packets.wait_for(lambda packet: TCP in packet)


@pytest.mark.parametrize(("target", "expression"), [("node-1", TUNNEL), ("switch:node-2", TUNNEL), ("app=shop", "tcp port 7777")])
def test_frames_have_the_sizes_and_checksums_of_a_wire(lab, target, expression):
    with lab.capture(target, expression) as packets:
        ask_tcp(endpoint(lab, "visitor").netns, lab.pod_ip("web"), size=500_000)
    rows = tshark(packets.path, "tcp", "frame.len", "tcp.len", "tcp.checksum.status", "tcp.checksum")
    assert 1400 < max(int(row[0]) for row in rows) <= 1514
    assert sum(int(row[1]) for row in rows) > 1_000_000
    assert {row[2] for row in rows if row[3] != "0xffff"} == {"1"}  # Linux writes a zero as 0xffff, which tshark objects to


def test_offload_returns_with_the_end_of_the_last_capture(lab):
    first = lab.capture("node-1", "icmp")
    with lab.capture("switch", "icmp"):
        first.stop()
        assert not has_offload(lab, "node-1")
    assert has_offload(lab, "node-1")


def test_a_router_shows_a_packet_coming_and_going(lab):
    with lab.capture("branch-router", "icmp[0] == 8") as packets:
        assert lab.send("client", 'IP(dst="node-1", ttl=9)/ICMP()')
    assert [(packet.ttl, packet.direction) for packet in packets] == [(9, 1), (8, 2)]
    assert packets[0].sniffed_on != packets[1].sniffed_on


def test_drops_by_the_kernel_are_reported(lab):
    with (
        pytest.warns(IncompleteMeasurement, match="dropped by the kernel"),
        lab.capture("visitor", "udp", interface="lo") as packets,
        stopped(packets.pid),
    ):
        flood(lab, 1000)
    assert len(packets) + packets.dropped == 1000


def test_a_full_file_is_reported(lab, monkeypatch):
    monkeypatch.setattr(files, "MAX_FILE_BYTES", 150_000)
    with pytest.warns(IncompleteMeasurement, match="file is full"), lab.capture("visitor", "udp", interface="lo") as packets:
        flood(lab, 10)
    assert (len(packets), packets.dropped) == (3, 7)


def test_a_dead_recorder_is_no_empty_capture_and_the_next_one_restores_offload(lab):
    with pytest.raises(InstrumentError, match="died"), lab.capture("visitor") as packets:
        os.kill(packets.pid, signal.SIGKILL)
    with pytest.raises(InstrumentError, match="died"):
        len(packets)
    lab.capture("visitor").stop()
    assert has_offload(lab, "visitor")


def test_nothing_outlives_a_killed_test_even_if_it_has_forked(lab):
    script = f"""
import os
from moorings_labs.cluster import Cluster
lab = Cluster({lab.name!r})
with lab.capture("node-1") as packets, lab.load("udp://shop:7777", "visitor") as load:
    if os.fork():
        print(packets.pid, load.pid, flush=True)
    os.read(0, 1)
    os._exit(0)
"""
    with python("-c", script) as test:
        pids = test.stdout.readline().split()
        assert list(map(is_running, pids)) == [True, True]
        test.kill()
        lab.wait_for("the end of both", lambda: not any(map(is_running, pids)))
    assert has_offload(lab, "node-1")


@pytest.mark.parametrize("source", ["visitor", "node-1", "client"])
def test_a_syn_to_a_service_is_answered_through_its_nat(lab, source):
    [(packet, answer)] = lab.send(source, 'IP(dst="shop")/TCP(dport=80, seq=41)').pairs
    assert (answer.src, answer.dst, answer[TCP].flags, answer.ack) == (packet.dst, endpoint(lab, source).addresses[0], "SA", 42)


def test_lists_and_ranges_scan_ports_and_trace_a_route(lab):
    template = IP(dst=lab.pod_ip("web")) / TCP(dport=[8080, 8081])
    assert [answer[TCP].flags for answer in lab.send("visitor", template)] == ["SA", "RA"]
    assert "src" not in template.fields
    hops = lab.send("client", 'IP(dst="node-2", ttl=(1, 3))/ICMP()')
    for hop, device in zip(hops, ["branch-router", "border", "node-2"], strict=True):
        assert hop.src in endpoint(lab, device).addresses


def test_ipv6_arp_dns_and_whole_frames(lab):
    for source, destination in (("visitor", "web"), ("client", "node-1")):
        four, six = endpoint(lab, destination).addresses
        echo = IPv6(dst=six) / ICMPv6EchoRequest(data=b"hello")
        for packet in (Ether() / echo, echo):
            assert lab.send(source, packet, timeout=10)[0][ICMPv6EchoReply].data == b"hello"
        assert lab.send(source, Ether() / IP(dst=four) / ICMP())[0][IP].src == four
    assert lab.send("node-1", 'Ether()/ARP(pdst="node-2")')[0][ARP].hwsrc in lab.node("node-2", "ip", "link", "show", "eth0")
    server = read_resolv_conf(endpoint(lab, "visitor").resolv_conf)[0][0]
    query = IP(dst=server) / UDP(sport=4000) / DNS(qd=[DNSQR(qname="shop.default.svc.cluster.local")])
    assert lab.send("visitor", query, timeout=30)[0][DNS].an[0].rdata == "10.78.0.80"


def test_a_frame_arrives_byte_for_byte(lab):
    frame = Ether() / Dot1Q(vlan=7) / IP(dst=endpoint(lab, "node-2").addresses[0], chksum=1) / ICMP()
    with lab.capture("node-2", "vlan 7 and icmp") as packets:
        answers = lab.send("node-1", frame, timeout=0.2)
        assert bytes(packets.wait_for()) == bytes(answers.unanswered[0])
    assert (packets[0].vlan, packets[0][IP].chksum, answers) == (7, 1, [])


def test_the_verbs_capture_and_send(lab, tmp_path):
    file = tmp_path / "ping.pcapng"
    with verb(lab, "capture", "node-2", *TUNNEL.split(), "-c2") as printing, verb(lab, "capture", "web", "-w", str(file)) as writing:
        for process in (printing, writing):
            assert process.stderr.readline() == f"target: lab {lab.name}\n"
            assert process.stderr.readline().startswith("listening")
        assert "echo-reply" in json.loads(lab.moorings("send", "visitor", PING, "-ojson").stdout)[0]["answer"]["summary"]
        os.killpg(writing.pid, signal.SIGINT)
        assert (printing.wait(60), writing.wait(60)) == (0, 0)
        assert printing.stdout.read().count("VXLAN") == 2
    assert tshark(file, "icmp", "ip.src_host") == [("visitor.default",), ("web.default",)]


@pytest.mark.parametrize(
    ("words", "code", "message"),
    [
        (["capture", "node-1", "udp prot 53"], 2, "syntax error"),
        (["capture", "node-1", "-i", "eth7"], 2, "it has lo, eth0"),
        (["capture", "visiter"], 4, "did you mean default/pod/visitor"),
        (["capture", "node-1:node-2"], 4, "has no link"),
        (["capture", "node-1", "port 9", "-c1", "--duration=100ms"], 3, "0 packets"),
        (["send", "visitor", f'{PING}/("x" * 2000)'], 1, "exceeds the MTU"),
        (["send", "visitor", 'IP(dst="pod/web")/ICMP(type=0)', "--timeout=0.1"], 1, "no answer"),
        (["send", "visitor", 'IP(dst="pod/web", ttl=999)'], 2, "cannot build"),
    ],
)
def test_the_verbs_say_what_is_wrong(lab, words, code, message):
    result = lab.moorings(*words, check=False)
    assert message in result.stdout + result.stderr
    assert result.returncode == code


def test_a_capture_goes_on_after_a_power_cycle_and_says_so(lab):
    captures = [lab.capture(target, "icmp[0] == 8") for target in ("client", "branch:client")]
    lab.moorings("node", "poweroff", "client")
    lab.moorings("node", "start", "client")
    lab.wait_for("the new interfaces", lambda: all(packets.report.interruptions for packets in captures))
    assert lab.send("client", 'IP(dst="node-1")/ICMP()', timeout=10)
    for packets in captures:
        with pytest.warns(IncompleteMeasurement, match="power cycle"):
            assert packets.stop().packets == 1
