"""Load balancer addresses by BGP: nodes with bird2, a router with bird2 that spreads connections over them, and a client behind it."""

import asyncio
import contextlib
import itertools
import os
import signal
import subprocess
import time
from collections import Counter

import pytest
from tests.support.bare_metal_cluster import Routers, cluster, configure

from moorings_cloud.metal.metallb import definitions as metallb
from moorings_cloud.metal.pools import parse_pools
from moorings_cni.bgp import parse_config, part
from moorings_core.base.programs import SEARCH
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, SECRETS, SERVICES
from moorings_core.kernel.namespaces import call_in
from moorings_core.network.bird.configuration import AsnConflict
from moorings_core.network.bird.daemon import BALANCERS, PODS, Bird
from moorings_testing import until

pytestmark = [pytest.mark.netns, pytest.mark.alone]
ADDRESS = "203.0.113.7"
POOL = parse_pools({"pools": [f"{ADDRESS}/32"]})
BFD_MILLISECONDS = 400
"""With the default of 100, a pause of the machine could end a session"""
PEER = {"address": "172.31.0.1", "asn": 64513, "password": "tide", "bfd": BFD_MILLISECONDS}
ROUTER = """
router id 172.31.0.1;
protocol device {}
protocol bfd {}
protocol kernel { merge paths on; ipv4 { import none; export where source = RTS_BGP; }; }
template bgp node { local 172.31.0.1 as 64513; password "tide"; direct; hold time 9; passive; error wait time 1, 5; graceful restart;
    bfd { interval 100 ms; multiplier 3; }; ipv4 { import all; export none; }; }
protocol bgp n1 from node { neighbor 172.31.0.11 as 64512; }
protocol bgp n2 from node { neighbor 172.31.0.12 as 64512; }
"""


@pytest.fixture
def router(segment, tmp_path):
    """The segment's client is a router that learns addresses from the nodes; `outside` is behind it."""
    segment.add_outside()
    segment.sysctl("client", "net.ipv4.fib_multipath_hash_policy=1")
    (tmp_path / "router.conf").write_text(ROUTER)
    command = ["nsenter", f"--net={segment.path('client')}", "bird", "-f", "-c", "router.conf", "-s", "router.ctl"]
    with (tmp_path / "router.log").open("w") as log:
        process = subprocess.Popen(command, cwd=tmp_path, env={"PATH": SEARCH}, stderr=log)
    made = Routers({"communities": ["64512:100", "no-export"], "localPref": 200, "peers": [PEER]}, tmp_path)
    yield made
    for name in ("n1", "n2"):
        with contextlib.suppress(OSError, ValueError):
            os.kill(int((tmp_path / name / "bgp/bird.pid").read_text()), signal.SIGCONT)
        call_in(segment.path(name), lambda name=name: Bird(tmp_path / name / "bgp").withdraw(BALANCERS))
    process.terminate()
    process.wait(10)


def hops(segment) -> set[str]:
    """Return the nodes to which the router sends packets for the address."""
    words = segment.run("client", "ip", "route", "show", f"{ADDRESS}/32").split()
    return {{"172.31.0.11": "n1", "172.31.0.12": "n2"}[after] for word, after in itertools.pairwise(words) if word == "via"}


async def routed(segment, *names: str) -> float:
    """Wait until the router knows these nodes for the address, and return how long that took."""
    begun = time.monotonic()
    await until(lambda: hops(segment) == set(names), f"the router knows {names}")
    return time.monotonic() - begun


async def spread(segment, times: int = 24) -> Counter:
    """Connect often from outside, and return how often each server answered; "" where none did."""

    def ask() -> str:
        with contextlib.suppress(OSError):
            return segment.tcp("outside", ADDRESS, 80, 1.0)
        return ""

    return Counter([await asyncio.to_thread(ask) for _ in range(times)])


async def test_a_client_outside_reaches_a_service_over_all_nodes_and_loses_none_that_it_needs(segment, client, router):
    async with cluster(segment, client, POOL, routers=router, externalTrafficPolicy="Local"):
        await routed(segment, "n1", "n2")
        assert set(await spread(segment)) == {"n1 172.30.0.2", "n2 172.30.0.2"}, "each node serves, and sees the client's own address"
        shown = birdc(router.directory / "router.ctl", "show", "route", "for", ADDRESS, "all")
        assert "(64512,100) (65535,65281)" in shown

        piece = await client.get(ENDPOINT_SLICES, "web-1", "default")
        both = piece["endpoints"]
        await client.update(ENDPOINT_SLICES, {**piece, "endpoints": both[:1]})
        await routed(segment, "n1")
        assert set(await spread(segment)) == {"n1 172.30.0.2"}, "announced only where endpoints are"
        piece = await client.get(ENDPOINT_SLICES, "web-1", "default")
        await client.update(
            ENDPOINT_SLICES, {**piece, "endpoints": [{"addresses": [f"172.31.0.{n}"], "nodeName": f"n{n - 10}"} for n in (11, 12)]}
        )
        await routed(segment, "n1", "n2")

        await client.patch(NODES, "n1", "", {"spec": {"unschedulable": True}})
        await routed(segment, "n2")
        assert set(await spread(segment)) == {"n2 172.30.0.2"}, "a node that is drained withdraws while its pods still serve"
        await client.patch(NODES, "n1", "", {"spec": {"unschedulable": None}})
        await routed(segment, "n1", "n2")

        await client.patch(SERVICES, "web", "default", {"spec": {"loadBalancerSourceRanges": ["172.30.0.64/26"]}})
        await until(lambda: refused(segment), "a client outside of the ranges is refused")
        segment.ip("outside", "addr add 172.30.0.65/24 dev eth0", "route replace default via 172.30.0.1 src 172.30.0.65")
        assert set(await spread(segment)) == {"n1 172.30.0.65", "n2 172.30.0.65"}


def refused(segment) -> bool:
    with contextlib.suppress(OSError):
        segment.tcp("outside", ADDRESS, 80, 0.2)
        return False
    return True


async def test_a_node_that_freezes_is_left_by_bfd_and_one_that_starts_again_keeps_its_routes(segment, client, router):
    async with cluster(segment, client, POOL, routers=router) as nodes:
        await routed(segment, "n1", "n2")
        pid = int((router.directory / "n1/bgp/bird.pid").read_text())
        os.kill(pid, signal.SIGSTOP)
        took = await routed(segment, "n2")
        print(f"the router left a frozen node after {took:.2f} s")
        assert took < 5, "the hold time alone would take 6 to 9 seconds"
        os.kill(pid, signal.SIGCONT)
        await routed(segment, "n1", "n2")
        await nodes["n1"].stop()  # the agent is away: bird stays, and the node serves
        await asyncio.sleep(0.5)  # nothing may happen
        assert hops(segment) == {"n1", "n2"} and "" not in await spread(segment)


async def test_the_pod_network_shares_the_session_and_a_killed_bird_is_replaced_without_a_loss(segment, client, router):
    router.parameters = {"peers": [{**PEER, "bfd": False}]}
    async with cluster(segment, client, POOL, routers=router):
        await routed(segment, "n1", "n2")
        directory, where = router.directory / "n1/bgp", segment.path("n1")
        peers = parse_config({"bgp": router.parameters})
        pods = part(peers, ["10.64.1.0/24"], ["10.64.0.0/16"], lambda router: True)
        with watched(segment) as lost:
            call_in(where, lambda: Bird(directory).ensure(PODS, pods, ("172.31.0.11",)))
            await until(
                lambda: "via 172.31.0.11" in segment.run("client", "ip", "route", "show", "10.64.1.0/24"), "pods are announced, too"
            )
            call_in(where, lambda: Bird(directory).withdraw(PODS))
            await until(lambda: not segment.run("client", "ip", "route", "show", "10.64.1.0/24"), "pods are no longer announced")
            pid = int((directory / "bird.pid").read_text())
            os.kill(pid, signal.SIGKILL)
            await until(lambda: (directory / "bird.pid").read_text() != f"{pid}\n", "bird runs again")
            await until(lambda: "Established" in birdc(directory / "bird.ctl", "show", "protocols"), "its session is back")
        assert not any(ADDRESS in line for line in lost), "its route never changes"
        assert hops(segment) == {"n1", "n2"}


async def test_labels_choose_the_peers_and_change_the_asn_of_a_shared_session(segment, client, router):
    numbers = [{"nodeSelector": {"rack": "a"}, "asn": 64512}]
    router.parameters = {"asn": 65000, "nodeASNs": numbers, "peers": [PEER | {"nodeSelector": {"edge": "yes"}}]}
    directory = router.directory / "n1/bgp"
    labels = {"edge": "yes", "rack": "a"}

    def announce_pods(labels):
        pods = part(parse_config({"bgp": router.parameters}).for_node(labels), ["10.64.1.0/24"], ["10.64.0.0/16"], lambda router: True)
        call_in(segment.path("n1"), lambda: Bird(directory).ensure(PODS, pods, ("172.31.0.11",)))

    async with cluster(segment, client, POOL, routers=router):
        await client.patch(NODES, "n1", "", {"metadata": {"labels": {"edge": "yes"}}})
        await client.patch(NODES, "n2", "", {"metadata": {"labels": labels}})
        await until(lambda: "65000" in birdc(directory / "bird.ctl", "show", "protocols", "all"), "n1 has an AS that the router refuses")
        await routed(segment, "n2")
        try:
            announce_pods({"edge": "yes"})
            with pytest.raises(AsnConflict):
                announce_pods(labels)
            await client.patch(NODES, "n1", "", {"metadata": {"labels": labels}})
            await routed(segment, "n1", "n2")
            await until(lambda: segment.run("client", "ip", "route", "show", "10.64.1.0/24"), "pods are announced, too")
        finally:
            call_in(segment.path("n1"), lambda: Bird(directory).withdraw(PODS))
        await client.patch(NODES, "n2", "", {"metadata": {"labels": {"edge": None}}})
        await routed(segment, "n1")


@contextlib.contextmanager
def watched(segment):
    """Collect what `ip monitor` says of the router's routes while the block runs."""
    lines: list[str] = []
    monitor = subprocess.Popen(["ip", "-n", f"{segment.prefix}-client", "monitor", "route"], stdout=subprocess.PIPE, text=True)
    try:
        yield lines
    finally:
        monitor.terminate()
        lines += monitor.communicate(timeout=10)[0].splitlines()


def birdc(control, *words: str) -> str:
    command = ["birdc", "-s", str(control), *words]
    return subprocess.run(command, capture_output=True, text=True, check=False, env={"PATH": SEARCH}).stdout


async def test_metallbs_objects_choose_peers_nodes_and_communities(segment, router, api) -> None:
    client = api.client
    async with cluster(segment, client, (), routers=Routers({}, router.directory), metallb=True):
        await configure(client, metallb.POOLS, "public", addresses=[f"{ADDRESS}/32"])
        await configure(client, metallb.BFD_PROFILES, "fast", receiveInterval=500)
        await configure(client, metallb.COMMUNITIES, "names", communities=[{"name": "shop", "value": "64512:7"}])
        await configure(
            client, metallb.PEERS, "tor", myASN=64512, peerASN=64513, peerAddress="172.31.0.1", password="tide", bfdProfile="fast"
        )
        await configure(client, metallb.BGP_ADVERTISEMENTS, "plain")
        await routed(segment, "n1", "n2")
        edge = [{"matchLabels": {"name": "n2"}}]
        await configure(client, metallb.BGP_ADVERTISEMENTS, "edge", nodeSelectors=edge, communities=["shop", "large:1:2:3"])
        await client.delete(metallb.BGP_ADVERTISEMENTS, "plain", metallb.NAMESPACE)
        await routed(segment, "n2")
        command = ("birdc", "-s", str(router.directory / "router.ctl"), "show route all")
        await until(lambda: all(text in segment.run("client", *command) for text in ("(64512,7)", "(1, 2, 3)")), "the communities arrive")
        assert "" not in await spread(segment, 4)
        await client.patch(metallb.BGP_ADVERTISEMENTS, "edge", metallb.NAMESPACE, {"spec": {"peers": ["another"]}})
        await routed(segment)


async def test_a_peers_password_may_be_in_a_secret(segment, router, api) -> None:
    client = api.client
    async with cluster(segment, client, (), routers=Routers({}, router.directory), metallb=True):
        await configure(client, metallb.POOLS, "public", addresses=[f"{ADDRESS}/32"])
        await configure(client, metallb.BGP_ADVERTISEMENTS, "plain")
        await configure(client, metallb.PEERS, "tor", myASN=64512, peerASN=64513, peerAddress="172.31.0.1", passwordSecret={"name": "tor"})
        metadata = {"name": "tor", "namespace": metallb.NAMESPACE}
        await client.create(SECRETS, {"metadata": metadata, "type": "kubernetes.io/basic-auth", "stringData": {"password": "tide"}})
        await routed(segment, "n1", "n2")
        await client.delete(SECRETS, "tor", metallb.NAMESPACE)
        await routed(segment)
