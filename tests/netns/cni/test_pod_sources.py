"""Source checks of pods: no spoofed addresses, nothing for the node's loopback or the cloud's metadata service."""

import socket
from contextlib import closing, contextmanager

import pytest
from cni_support import sh, until
from tests.support.traffic import Echo, ask_tcp, ask_udp

from moorings_core.kernel import sysctl
from moorings_core.kernel.namespaces import call_in

pytestmark = pytest.mark.netns
METADATA = "169.254.169.254"


@contextmanager
def listener(netns, port=9999):
    def bind():
        sock = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
        sock.bind(("", port))
        return sock

    with closing(call_in(netns, bind)) as sock:
        yield sock


def addresses(pod):
    return [ip["address"].split("/")[0] for ip in pod.result["ips"]]


def forge(netns, source, target, marks):
    """Send a datagram by an own IP header, with a checksum that counts (IPv6 has no other)."""
    import scapy.all as scapy  # type: ignore[import-untyped]

    head = scapy.IPv6(src=source, dst=target) if ":" in source else scapy.IP(src=source, dst=target)
    packet = scapy.Ether(dst="ee:ee:ee:ee:ee:ee") / head / scapy.UDP(sport=1, dport=9999) / marks

    def send():
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as sock:
            sock.bind(("eth0", 0))
            sock.send(bytes(packet))

    call_in(netns, send)


@pytest.mark.parametrize(("backend", "both"), [("vxlan", True), ("routed", False)])
def test_a_datagram_with_a_spoofed_source_is_dropped(fabric, backend, both):
    net = fabric(six=both, backend=backend)
    one, two = net.nodes
    for which in ("all", "default"):  # else the kernel drops some of them by itself, of IPv4 alone
        call_in(one.path, lambda which=which: sysctl.ensure(f"net/ipv4/conf/{which}/rp_filter", 0))
    a, other, b = one.pod().add(), one.pod().add(), two.pod().add()
    four, *six = addresses(b)
    with listener(b.path) as sock:
        for forged in (other.ip, "10.64.1.200", "8.8.8.8", one.address, "0.0.0.0", "127.0.0.1"):
            forge(a.path, forged, four, b"forged")
        for forged in (*addresses(other)[1:], "fd00:64:0:1::c8", "2001:db8::1", "fe80::7", "::1", "::") if six else ():
            forge(a.path, forged, six[0], b"forged")
        for source, target in zip(addresses(a), (four, *six), strict=True):
            forge(a.path, source, target, b"own")
        sock.settimeout(10)
        assert {sock.recv(99) for _ in addresses(a)} == {b"own"}, "packets keep their order, so nothing else comes"
        sock.setblocking(False)
        with pytest.raises(BlockingIOError):
            sock.recv(99)


def test_arp_and_router_advertisements_of_a_pod_change_nothing_on_its_node(fabric):
    import scapy.all as scapy  # type: ignore[import-untyped]

    net = fabric(nodes=1, six=True)
    (node,) = net.nodes
    pod = node.pod().add()
    asks = [scapy.ARP(op=1, hwsrc="02:00:00:00:00:01", psrc=f"203.0.113.{i}", pdst=node.address) for i in range(1, 50)]
    prefix = scapy.ICMPv6NDOptPrefixInfo(prefix="2001:db8:bad::", prefixlen=64)
    router = scapy.IPv6(src="fe80::bad", dst="ff02::1", hlim=255) / scapy.ICMPv6ND_RA(routerlifetime=1800) / prefix
    frames = [bytes(scapy.Ether(dst="ff:ff:ff:ff:ff:ff") / ask) for ask in asks]
    frames.append(bytes(scapy.Ether(dst="33:33:00:00:00:01") / router))

    def send():
        with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as sock:
            sock.bind(("eth0", 0))
            for frame in frames:
                sock.send(frame)

    link = node.sh("ip", "-o", "route", "show", pod.ip).split(" dev ")[1].split()[0]
    call_in(node.path, lambda: sysctl.ensure(f"net/ipv6/conf/{link}/accept_ra", 2))
    call_in(pod.path, send)
    server = Echo(node.path)
    try:
        assert ask_udp(pod.path, node.address) == pod.ip, "what was sent before has arrived"
    finally:
        server.close()
    assert "203.0.113." not in node.sh("ip", "neighbour")
    learned = node.sh("ip", "-6", "route") + node.sh("ip", "-6", "address")
    assert "2001:db8:bad:" not in learned and "via fe80::bad " not in learned


def test_a_pod_with_two_links_answers_by_either(fabric):
    net = fabric()
    one, two = net.nodes
    for which in ("all", "default"):  # the strict filter, where a distribution has it, lets no pod answer by another link
        call_in(one.path, lambda which=which: sysctl.ensure(f"net/ipv4/conf/{which}/rp_filter", 0))
    pod, asking = one.pod().add(), two.pod().add()
    code, second = one.cni("ADD", pod.id, pod.path, ifname="net1")
    assert code == 0, second
    other = second["ips"][0]["address"].split("/")[0]
    server = Echo(pod.path)
    try:
        for _ in range(2):
            assert ask_tcp(asking.path, pod.ip) == ask_tcp(asking.path, other) == asking.ip
            one.stop()
            one.sh("nft", "delete", "table", "inet", "moorings_net")
            one.start()
            until(lambda: other in one.sh("nft", "list", "set", "inet", "moorings_net", "other4"), what="the rules are back")
    finally:
        server.close()
    assert one.cni("DEL", pod.id, pod.path, ifname="net1")[0] == 0
    assert "elements" not in one.sh("nft", "list", "set", "inet", "moorings_net", "other4")


def test_host_ports_are_there_on_the_nodes_loopback_and_pods_do_not_reach_it(fabric):
    net = fabric()
    one, two = net.nodes
    mappings = [{"hostPort": port, "containerPort": 7777, "protocol": p, "hostIP": ip}
                for port, ip in ((8080, ""), (8081, "127.0.0.1")) for p in ("tcp", "udp")]  # fmt: skip
    pod, other = one.pod().add(runtimeConfig={"portMappings": mappings}), one.pod().add()
    server, local = Echo(pod.path), Echo(one.path, 9999)
    try:
        for port in (8080, 8081):
            assert ask_tcp(one.path, "127.0.0.1", port) and ask_udp(one.path, "127.0.0.1", port)
        assert ask_tcp(two.path, one.address, 8080) == two.address
        for netns in (two.path, other.path):
            with pytest.raises(OSError):
                ask_tcp(netns, one.address, 8081, timeout=0.3)
        assert ask_udp(one.path, "127.0.0.1", 9999) == "127.0.0.1", "what listens there itself is reached as ever"
        for each in (pod, other):
            sh("ip", "-n", each.name, "route", "add", "127.0.0.1/32", "via", "169.254.1.1", "dev", "eth0", "table", "7")
            sh("ip", "-n", each.name, "rule", "add", "to", "127.0.0.1", "lookup", "7", "pref", "1")
            sh("ip", "-n", each.name, "rule", "add", "lookup", "local", "pref", "2")
            sh("ip", "-n", each.name, "rule", "delete", "pref", "0")
            call_in(each.path, lambda: sysctl.ensure("net/ipv4/conf/all/route_localnet", 1))

            def ask():
                with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
                    sock.bind((each.ip, 0))  # noqa: B023 (it is called at once)
                    sock.settimeout(0.5)
                    sock.sendto(b"x", ("127.0.0.1", 9999))
                    return sock.recv(99)

            with pytest.raises(TimeoutError):
                call_in(each.path, ask)
    finally:
        server.close()
        local.close()


@pytest.mark.parametrize("allowed", [False, True])
@pytest.mark.security(13)
def test_pods_do_not_reach_the_metadata_service_unless_that_is_asked_for(fabric, allowed):
    """The address is one that this test gives to a namespace of its own, and that only its own node has a way to."""
    net = fabric(nodes=1, parameters={"cloudMetadata": True} if allowed else None)
    (node,) = net.nodes
    pod, outside = node.pod().add(), net.outside.rpartition("/")[2]
    sh("ip", "-n", outside, "address", "add", f"{METADATA}/32", "dev", "lo")
    node.sh("ip", "route", "add", METADATA, "via", "192.168.77.200")
    servers = [Echo(net.outside, port) for port in (80, 53)]
    try:
        assert ask_tcp(node.path, METADATA, 80) == node.address, "the node does"
        assert ask_tcp(pod.path, METADATA, 53) == node.address, "some clouds resolve names there"
        if allowed:
            assert ask_tcp(pod.path, METADATA, 80) == node.address
        else:
            with pytest.raises(OSError) as raised:
                ask_tcp(pod.path, METADATA, 80)
            assert not isinstance(raised.value, TimeoutError), "a client is refused at once, and need not wait"
    finally:
        for server in servers:
            server.close()


@pytest.mark.parametrize("address", ["fd00:ec2::254", "fd20:ce::254"])
def test_pods_do_not_reach_ipv6_metadata_services(fabric, address):
    """As above, the address is in a namespace of this test, and the node has no default route."""
    net = fabric(nodes=1, six=True)
    (node,) = net.nodes
    sh("ip", "-n", net.outside.rpartition("/")[2], "address", "add", address, "dev", "lo", "nodad")
    node.sh("ip", "route", "add", address, "via", "fd77::200")
    with closing(Echo(net.outside, 80, socket.AF_INET6)):
        assert ask_tcp(node.path, address, 80, timeout=10) == "fd77::1"
        with pytest.raises(PermissionError):
            ask_tcp(node.pod().add().path, address, 80, timeout=10)


def test_the_settings_of_links_that_an_older_version_made_are_put_right(fabric):
    net = fabric(nodes=1)
    (node,) = net.nodes
    pod = node.pod().add()
    link = node.sh("ip", "-o", "route", "show", pod.ip).split(" dev ")[1].split()[0]
    name = f"net/ipv4/conf/{link}/arp_ignore"
    assert call_in(node.path, lambda: sysctl.read(name)) == "8"
    node.stop()
    call_in(node.path, lambda: sysctl.ensure(name, 0))
    node.start()
    until(lambda: call_in(node.path, lambda: sysctl.read(name)) == "8", what="the agent puts it right")
    assert node.cni("CHECK", pod.id, pod.path, prevResult=pod.result)[0] == 0
