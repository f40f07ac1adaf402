"""Transport `routed` with BGP: nodes on different segments, a real router (bird2 in a namespace of its own) between them."""

import asyncio
import itertools
import os
import select
import signal
import subprocess
from ipaddress import ip_network
from pathlib import Path

import pytest
from cni_support import Fabric, sh, until
from tests.support.traffic import Echo, ask_tcp, ask_udp

from moorings_cni import bgp
from moorings_cni.transports.routed import Routed, learned
from moorings_core.base.programs import SEARCH
from moorings_core.client.resources import NODES
from moorings_core.kernel import rtnetlink, sysctl
from moorings_core.kernel.namespaces import call_in
from moorings_core.network.bird.configuration import router_id
from moorings_core.network.bird.daemon import PODS, Bird
from moorings_core.network.bird.sessions import Part
from moorings_core.ports.network import NetworkError, Peer

pytestmark = pytest.mark.netns
ROUTER = """
router id 192.168.77.254;
protocol device {}
protocol kernel { ipv4 { import none; export where source = RTS_BGP; }; }
protocol bgp nodes1 { local 192.168.77.254 as 64513; neighbor range 192.168.77.0/24 as 64512; hold time 9; dynamic name "a"; passive;
    ipv4 { import all; export all; next hop self; }; }
protocol bgp nodes2 { local 192.168.78.254 as 64513; neighbor range 192.168.78.0/24 as 64512; hold time 9; dynamic name "b"; passive;
    ipv4 { import all; export all; next hop self; }; }
"""
REFLECTOR = ROUTER.replace("as 64513", "as 64512").replace("passive;", "passive; direct; rr client;")
"""The same router with the nodes' own number"""
REMOTE = (
    REFLECTOR.replace("local 192.168.78.254", "local 192.168.77.254").replace('"b"; passive; direct;', '"b"; passive; multihop;')
    + "protocol direct { ipv4; }\n"
)
"""The same, and nodes of the second segment know it by its address on the first"""


metrics = itertools.count(1)


class Router:
    """A namespace with an address on both segments, and bird."""

    def __init__(self, fabric: Fabric, configuration: str, number: int = 254) -> None:
        self.path = fabric._plug(f"r{number}", f"192.168.77.{number}/24", "")
        self.directory = fabric.directory / f"router{number}"
        self.directory.mkdir()
        sh("ip", "-n", self.path.rsplit("/", 1)[1], "address", "add", f"192.168.78.{number}/24", "dev", "eth0")
        call_in(self.path, lambda: sysctl.ensure("net/ipv4/ip_forward", 1))
        call_in(self.path, lambda: sysctl.ensure("net/ipv4/conf/eth0/send_redirects", 0))
        (self.directory / "router.conf").write_text(configuration)
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        command = ["nsenter", f"--net={self.path}", "bird", "-f", "-c", "router.conf", "-s", "router.ctl"]
        self.process = subprocess.Popen(command, cwd=self.directory, env={"PATH": SEARCH}, stderr=subprocess.DEVNULL)

    def stop(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait(10)
            self.process = None

    def routes(self) -> str:
        return sh("nsenter", f"--net={self.path}", "ip", "route")


@pytest.fixture
def spoken() -> tuple[str, int, tuple[str, str]]:
    """The router's configuration, its number, and the address by which each node knows it."""
    return ROUTER, 64513, ("192.168.77.254", "192.168.78.254")


@pytest.fixture
def net(fabric, spoken):
    configuration, asn, known = spoken
    made = fabric(backend="vxlan", start=False)
    made.with_config(parameters={"bgp": {"peers": [{"address": known[0], "asn": asn}]}})
    two = made.nodes[1]
    two.sh("ip", "address", "del", f"{two.address}/24", "dev", "eth0")
    two.address = "192.168.78.2"
    two.sh("ip", "address", "add", "192.168.78.2/24", "dev", "eth0")
    for node, gateway in zip(made.nodes, ("192.168.77.254", "192.168.78.254"), strict=True):
        node.sh("ip", "route", "add", "default", "via", gateway)
    router = Router(made, configuration)
    for node, address in zip(made.nodes, known, strict=True):
        made.with_config(parameters={"bgp": {"peers": [{"address": address, "asn": asn}]}})
        node.register()
        node.start()
    made.settled("vxlan")
    yield made, router
    router.stop()
    for node in made.nodes:
        node.stop()
        subprocess.run(["birdc", "-s", str(node.run_dir / "bgp/bird.ctl"), "down"], check=False, env={"PATH": SEARCH}, capture_output=True)


def test_nodes_on_two_segments_reach_each_others_pods_by_the_routers_word_and_a_swap_loses_nothing(net):
    made, router = net
    one, two = made.nodes
    a, b = one.pod().add(), two.pod().add()
    echo = Echo(b.path)
    made.swap("routed")
    error = until(lambda: one.annotations().get("moorings.dev/network-error"), what="nobody has told a way")
    assert "no router advertises a route to the pods of node node2" in error
    assert ask_tcp(a.path, b.ip, size=100_000) == a.ip, "pods reach each other as before meanwhile"
    router.start()
    made.settled("routed", 30)
    assert "proto bird" in one.sh("ip", "route", "get", "fibmatch", b.ip)
    assert bgp.has_route(Bird(one.run_dir / "bgp"), ip_network("10.64.2.0/24"))
    assert ask_tcp(a.path, b.ip, size=1_000_000) == a.ip, "no masquerade on the way"
    assert "10.64.1.0/24 via 192.168.77.1" in router.routes() and "10.64.2.0/24 via 192.168.78.2" in router.routes()
    assert ask_udp(router.path, b.ip), "routers reach pods"
    one.stop()  # agent away: bird stays
    assert ask_udp(a.path, b.ip) == a.ip
    assert "10.64.1.0/24" in router.routes()
    one.start()
    made.swap("vxlan")
    made.settled("vxlan")
    until(lambda: "10.64.1.0/24" not in router.routes(), what="the router forgets")
    assert ask_tcp(a.path, b.ip, size=100_000) == a.ip
    echo.close()


@pytest.mark.parametrize(
    "spoken",
    [(REFLECTOR, 64512, ("192.168.77.254", "192.168.78.254")), (REMOTE, 64512, ("192.168.77.254", "192.168.77.254"))],
    ids=["on the link", "beyond another router"],
)
def test_a_route_reflector_with_the_nodes_own_number_leads_to_their_pods_and_a_killed_bird_keeps_its_routes(net):
    made, router = net
    one, two = made.nodes
    a, b = one.pod().add(), two.pod().add()
    echo = Echo(b.path)
    router.start()
    made.swap("routed")
    made.settled("routed", 30)
    for node, pod, gateway in ((one, b, "192.168.77.254"), (two, a, "192.168.78.254")):
        assert f"via {gateway}" in node.sh("ip", "route", "get", "fibmatch", pod.ip)
    assert ask_tcp(a.path, b.ip, size=100_000) == a.ip
    lost = subprocess.Popen(["ip", "-n", one.path.rsplit("/", 1)[1], "monitor", "route"], stdout=subprocess.PIPE, text=True)
    try:
        until(lambda: shows_a_change(one, lost.stdout), what="the monitor listens")
        control = one.run_dir / "bgp"
        killed = (control / "bird.pid").read_text()
        os.kill(int(killed), signal.SIGKILL)
        until(lambda: (control / "bird.pid").read_text() != killed, what="the agent starts bird")
        until(lambda: bird_answers(control), what="the new bird answers")
        until(lambda: "Established" in birdc(control, "show", "protocols"), what="the session is back")
        until(lambda: "recovery" not in birdc(control, "show", "status").lower(), 30, what="bird has its routes again")
        assert ask_udp(a.path, b.ip) == a.ip
    finally:
        lost.terminate()
    assert "Deleted 10.64.2.0/24" not in lost.communicate(timeout=10)[0]
    echo.close()


@pytest.mark.parametrize(
    "spoken", [(ROUTER.replace("78.0/24 as 64512", "78.0/24 as 65002"), 64513, ("192.168.77.254", "192.168.78.254"))], ids=["racks"]
)
def test_one_file_gives_each_rack_its_router_and_asn_as_labels_change(net, spoken):
    made, router = net
    one, two = made.nodes

    def label(node, rack):
        node.submit(made.client.patch(NODES, node.name, "", {"metadata": {"labels": {"rack": rack}}}))

    peers = [{"address": address, "asn": 64513, "nodeSelector": {"rack": rack}} for rack, address in zip("ab", spoken[2], strict=True)]
    made.with_config(parameters={"bgp": {"peers": peers, "nodeASNs": [{"nodeSelector": {"rack": "b"}, "asn": 65002}]}})
    label(one, "a")
    for node in made.nodes:
        node.stop()
        node.start()
    router.start()
    made.swap("routed")
    until(lambda: "a peer that selects this node" in two.annotations().get("moorings.dev/network-error", ""), what="no rack is reported")
    label(two, "b")
    made.settled("routed", 30)
    assert "Neighbor address: 192.168.77.254" not in birdc(two.run_dir / "bgp", "show", "protocols", "all")
    client = one.pod().add()
    server = two.pod().add()
    echo = Echo(server.path)
    assert ask_udp(client.path, server.ip) == client.ip
    echo.close()
    label(two, "spare")
    until(lambda: "10.64.2.0/24" not in router.routes(), what="the node has left its router")
    label(two, "b")
    until(lambda: "10.64.2.0/24" in router.routes(), what="the node is back")


def test_a_route_that_the_router_withdraws_is_reported_by_the_periodic_comparison(net):
    made, router = net
    one, two = made.nodes
    router.start()
    made.swap("routed")
    made.settled("routed", 30)
    two.stop()
    assert birdc(two.run_dir / "bgp", "disable", "pods4")
    error = until(lambda: one.annotations().get("moorings.dev/network-error"), 30, what="the missing route is reported")
    assert "no router advertises a route to the pods of node node2" in error


@pytest.mark.parametrize(
    ("routed", "refused", "hop"), [("10.64.2.0/24", "10.64.3.0/24", "192.168.77.9"), ("fd00:2::/64", "fd00:3::/64", "fd77::9")]
)
def test_bird_tells_of_its_route_behind_ours(fabric, routed, refused, hop):
    node, pods = fabric(nodes=1, six=True, start=False).nodes[0], ip_network(routed)
    bird, version = Bird(node.run_dir / "bgp"), pods.version
    static = f"protocol static {{ ipv{version}; route {routed} via {hop}; route {refused} unreachable; }}"
    kernel = f"protocol kernel kernel{version} {{ metric {bgp.METRICS[version]}; ipv{version} {{ export all; }}; }}"
    node.sh("ip", "route", "add", routed, "dev", "eth0", "proto", "77")
    assert not bgp.has_route(bird, pods)
    call_in(node.path, lambda: bird.ensure(PODS, Part((), (static, kernel)), [node.address]))
    try:
        until(lambda: bgp.has_route(bird, pods), what="bird has the route")
        assert routed in node.sh("ip", f"-{version}", "route", "show", "proto", "bird")
        assert not any(bgp.has_route(bird, other) for other in (ip_network(refused), pods.supernet(), *pods.subnets()))
    finally:
        bird.withdraw(PODS)


def shows_a_change(node, output) -> bool:
    """Change a route that nobody uses, and return whether a monitor has said something."""
    node.sh("ip", "route", "replace", "unreachable", "198.51.100.0/24", "metric", str(next(metrics)))
    return bool(select.select([output], [], [], 0.1)[0])


def birdc(directory: Path, *words: str) -> str:
    done = subprocess.run(
        ["birdc", "-s", str(directory / "bird.ctl"), *words], env={"PATH": SEARCH}, capture_output=True, text=True, check=False
    )
    return done.stdout if done.returncode == 0 else ""


WITH_SECOND_NODE = """
protocol device {}
protocol static { ipv4; route 10.64.2.0/24 unreachable; }
protocol bgp { local as 64513; neighbor range 192.168.77.0/24 as 64512; passive; graceful restart;
    ipv4 { import none; export all; next hop self; }; }
"""


@pytest.mark.parametrize("dead", ["active", "standby"])
def test_a_switch_of_routers_is_not_done_before_the_routes_have_changed(fabric, dead):
    made = fabric(backend="vxlan", start=False)
    node, directory = made.nodes[0], made.directory / "bgp"
    old, new = "192.168.77.254", "192.168.77.253"  # the lower address wins a tie
    own = Peer("node1", (node.address,), ("10.64.1.0/24",))
    peer = Peer("node2", ("192.168.78.2",), ("10.64.2.0/24",))

    def carry(active, standby):
        """Return what keeps the transport from sending by the active router."""
        parameters = [{"bgp": {"peers": [{"address": address, "asn": 64513}]}} for address in (active, standby)]
        transport = Routed(parameters[0], directory, ["10.64.0.0/16"])
        transport.accept_also(parameters[1])
        try:
            call_in(node.path, lambda: asyncio.run(transport.carry(own, [peer])))
        except NetworkError as error:
            return str(error)
        return ""

    routers = [Router(made, WITH_SECOND_NODE, number) for number in (254, 253)]
    try:
        for router in routers:
            router.start()
        carry(old, new)
        until(lambda: all(Bird(directory).next_hop("10.64.2.0/24", each) for each in (old, new)), what="both advertise")
        assert carry(old, new) == ""
        for router in routers:
            router.process.send_signal(signal.SIGSTOP)
        assert carry(new, old).startswith(f"waiting for {new} and {old} to advertise")
        assert f"via {old} " in node.sh("ip", "route", "get", "10.64.2.1")
        for router in routers:
            router.process.send_signal(signal.SIGCONT)
        until(lambda: carry(new, old) == "", what="the routes are ranked again")
        assert f"via {new} " in node.sh("ip", "route", "get", "10.64.2.1")
        if dead == "active":
            routers[1].stop()
            until(lambda: not Bird(directory).is_established(new), what="the session has ended")
            until(lambda: carry(old, new) == "", what="a dead router does not hold up the switch away from it")
            assert Bird(directory).has_routes(new, "primary"), "its routes still stay for a graceful restart"
        else:
            # The switch did not have to wait for this router, whose route has lost the tie.
            until(lambda: Bird(directory).has_routes(old, f"where preference = {bgp.STANDBY_PREFERENCE}"), what="it is the standby")
            routers[0].stop()
            until(lambda: not Bird(directory).is_established(old), what="the session has ended")
            until(lambda: new not in carry(old, new), what="the other has advertised")
            assert carry(old, new).startswith(f"waiting for {old} to advertise")
    finally:
        for router in routers:
            router.stop()
        Bird(directory).withdraw(PODS)


def bird_answers(directory: Path) -> bool:
    return bool(birdc(directory, "show", "status"))


def test_an_unreachable_route_is_not_a_learned_route(fabric):
    (node, _) = fabric(backend="vxlan", start=False).nodes
    node.sh("ip", "route", "add", "unreachable", "10.64.9.0/24", "proto", "bird")
    node.sh("ip", "route", "add", "10.64.8.0/24", "dev", "eth0", "proto", "bird")

    def known() -> set[str]:
        with rtnetlink.connect() as connection:
            return {str(network) for network in learned(connection)}

    assert call_in(node.path, known) == {"10.64.8.0/24"}


def test_every_node_has_a_router_id_of_its_own():
    assert router_id(("2001:db8::1", "192.0.2.7")) == "192.0.2.7"
    found = {router_id((f"2001:db8::{n:x}",)) for n in range(1, 1001)}
    assert len(found) == 1000 and "0.0.0.0" not in found


@pytest.mark.parametrize(
    "given", [True, {"peers": []}, {"peers": [{"address": "x", "asn": 1}]}, {"peers": [{"address": "10.0.0.1", "asn": 0}]},
              {"peers": [{"address": "10.0.0.1", "asn": 1, "password": '"'}]}],
)  # fmt: skip
def test_invalid_bgp_configuration_is_reported_with_its_field(given):
    from moorings_cni.bgp import parse_config

    with pytest.raises(NetworkError, match=r"network\.parameters\.bgp"):
        parse_config({"bgp": given})
