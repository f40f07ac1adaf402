"""Rows of the pod network, up to the finished requests for the kernel: transports, masquerading, network policies."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import ExitStack, asynccontextmanager
from dataclasses import replace
from functools import partial
from ipaddress import ip_interface, ip_network
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock, patch

from moorings_cni import component, uplink
from moorings_cni.nat_rules import Zones
from moorings_cni.network_policy import nftables_enforcer
from moorings_cni.transports import routed, underlay, vxlan
from moorings_core.client.informer import Informer
from moorings_core.client.resources import NETWORK_POLICIES, NODES, PODS
from moorings_core.kernel import nftables, rtnetlink
from moorings_core.network import transport_keeper
from moorings_core.ports.cluster import ClusterConfig, NetworkConfig
from moorings_core.ports.network import ACCEPTS, ERROR, SENDS, VTEP_MAC, NetworkError
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object

from . import changes, cluster, no_kernel
from .agents import Measure, measure_rows
from .fake_api import FakeApi
from .meter import Meter
from .running import rest, running

NEVER = 1e6
"""Seconds between the periodic comparisons, which are no cost of a change"""
LINK = rtnetlink.Link(2, "eth0")
UPLINK = uplink.Uplink(LINK, (ip_interface("172.0.0.2/8"),), ("172.0.0.2",))


def _as_peer(transport: str, node: Object) -> Object:
    """Return a node with a pod range and an address that others can route to: one on loopback is no peer."""
    number = int(node["metadata"]["name"][1:])
    status = node["status"] | {
        "addresses": [{"type": "InternalIP", "address": cluster.address(173 if node.get("far") else 172, number + 2)}]
    }
    metadata = node["metadata"] | {"annotations": {ACCEPTS: transport, SENDS: transport} | node["metadata"].get("annotations", {})}
    return {"metadata": metadata, "spec": cluster.node(number)["spec"], "status": status}


def _annotated(name: str, api: FakeApi, number: int) -> Iterator[None]:
    api.change(NODES, name, {"metadata": {"annotations": {"note": str(number)}}})
    yield


def _duplicate_mac(api: FakeApi, number: int) -> Iterator[None]:
    """Two Nodes name the MAC that is derived for a third."""
    for name in ("n1", "n2"):
        api.change(NODES, name, {"metadata": {"annotations": {VTEP_MAC: vxlan._derived(f"n{number + 3}")}}})
        yield


def _named_mac(api: FakeApi, number: int) -> Iterator[None]:
    """A node comes and goes whose derived MAC another Node names."""
    new = api.size.nodes + number
    api.change(NODES, "n1", {"metadata": {"annotations": {VTEP_MAC: vxlan._derived(f"n{new}")}}})
    yield
    api.put(NODES, cluster.node(new))
    yield
    api.remove(NODES, f"n{new}")
    yield


def _off_the_link(api: FakeApi, number: int, *, is_error: bool = True) -> Iterator[None]:
    for far in (True, False):
        api.change(NODES, "n2", {"far": far})
        yield
        assert ("node n2 " in api.read(NODES, "n0")["metadata"].get("annotations", {}).get(ERROR, "")) == (far and is_error)


OF_NODES = changes.OF_NODES | {"own annotation": partial(_annotated, "n0"), "peer's annotation": partial(_annotated, "n1")}


def _context(api: FakeApi, transport: str, **parameters: object) -> NodeContext:
    network = NetworkConfig(backend=transport, pod_cidrs=("10.0.0.0/9",), parameters=parameters)
    return NodeContext("n0", (), api, ClusterConfig(network=network), Path(), Path())


async def _measure_writes(measure: Measure, chosen: dict[str, changes.Change], writes: Callable[[], int]) -> None:
    before = writes()
    await measure(chosen)
    assert writes() > before, "the changes did not reach the kernel"


@asynccontextmanager
async def _following(context: NodeContext, under: uplink.Uplink, failing: str = "") -> AsyncIterator[no_kernel.Rtnetlink]:
    kernel, nodes = no_kernel.Rtnetlink(), partial(Informer, transform=partial(_as_peer, context.config.network.backend))
    with ExitStack() as stack:
        stack.enter_context(patch.multiple(transport_keeper, SharedInformer=nodes, Monitor=no_kernel.Silent, PERIOD=NEVER, RETRY=NEVER))
        stack.enter_context(patch.multiple(uplink, find=lambda _: under, loosen_reverse_path_filter=no_kernel.Silent))
        stack.enter_context(patch.multiple(underlay, sysctl=SimpleNamespace(ensure=no_kernel.Silent), send_gratuitous_arp=no_kernel.Silent))
        stack.enter_context(patch.multiple(vxlan.Vxlan, _accept=lambda *_: LINK, _withdraw=no_kernel.Silent))
        stack.enter_context(patch.object(transport_keeper.TransportKeeper, "_leftovers", lambda *_: frozenset()))
        stack.enter_context(patch.object(rtnetlink, "connect", kernel))
        swap = transport_keeper.TransportKeeper(context)
        swap.choose(replace(context.config.network, backend=failing or context.config.network.backend))
        async with running(swap.run()):
            await rest(lambda: swap._actual.sends)
            yield kernel
            assert "".join(swap._errors) == failing, swap._errors


async def _transport(name: str, api: FakeApi, measure: Measure) -> None:
    async with _following(_context(api, name), UPLINK) as kernel:
        await _measure_writes(measure, OF_NODES | {"duplicate tunnel MAC": _duplicate_mac}, lambda: kernel.writes)
        special = {"node of a named MAC": _named_mac} if name == "vxlan" else {"peer unreachable, reachable": _off_the_link}
        await _measure_writes(measure, special, lambda: kernel.writes)


async def _unreachable(api: FakeApi, measure: Measure) -> None:
    api.change(NODES, "n1", {"far": True})
    async with _following(_context(api, "routed"), UPLINK, failing="routed") as kernel:
        await _measure_writes(measure, OF_NODES, lambda: kernel.writes)


async def _refused_swap(api: FakeApi, measure: Measure) -> None:
    api.change(NODES, "n1", {"far": True})
    async with _following(_context(api, "vxlan"), UPLINK, failing="routed") as kernel:
        await _measure_writes(measure, OF_NODES, lambda: kernel.writes)


async def _failing(api: FakeApi, measure: Measure) -> None:
    async with _following(_context(api, "vxlan"), UPLINK, failing="vxlan") as kernel:
        with patch.object(kernel, "apply", side_effect=NetworkError("refused")):
            await measure(OF_NODES)


async def _bgp(api: FakeApi, measure: Measure) -> None:
    """Only the first peers are on the link, and the routers advertise all pod ranges."""
    narrow = uplink.Uplink(LINK, (ip_interface("172.0.0.2/29"),), ("172.0.0.2",))
    advertised = {ip_network(cidr) for node in api.objects[NODES].values() for cidr in node["spec"]["podCIDRs"]}
    with patch.object(routed.Bird, "ensure", no_kernel.Silent), patch.object(routed, "learned", lambda _: advertised):
        async with _following(_context(api, "routed", bgp={"peers": [{"address": "172.0.0.1", "asn": 1}]}), narrow) as kernel:
            await measure(changes.OF_NODES)
            with patch.object(routed.Bird, "has_exported", lambda *_: True):
                await _measure_writes(measure, {"peer moves to BGP": partial(_off_the_link, is_error=False)}, lambda: kernel.writes)


async def _masquerade(api: FakeApi, measure: Measure) -> None:
    kernel, nodes = no_kernel.Nftables(), partial(Informer, transform=partial(_as_peer, "vxlan"))
    with patch.multiple(nftables, connect=kernel, run_sync=no_kernel.Silent), patch.object(component, "SharedInformer", nodes):
        part = component.CniComponent(_context(api, "vxlan"), {})
        part._masquerade.ensure(Zones(), ())
        async with running(part._nodes.run(), part._peers.run()):
            await rest(lambda: kernel.transactions)
            await _measure_writes(measure, OF_NODES, lambda: kernel.transactions)


def _relabelled(api: FakeApi, number: int) -> Iterator[None]:
    for app in ("other", "web"):
        api.change(PODS, f"web-{number + Meter.repeats}", {"metadata": {"labels": {"app": app}}})
        yield


async def _policies(api: FakeApi, measure: Measure) -> None:
    """The pods of this node take packets from a quarter of all pods."""
    spec = {"podSelector": {}, "policyTypes": ["Ingress"], "ingress": [{"from": [{"podSelector": {"matchLabels": {"app": "web"}}}]}]}
    api.put(NETWORK_POLICIES, cluster.made(NETWORK_POLICIES, "web", spec=spec))
    for pod in api.objects[PODS].values():
        pod["status"]["podIPs"] = [{"ip": pod["status"]["podIP"]}]
    local = [api.read(PODS, f"logs-{number}") for number in range(10)]
    attached = [
        SimpleNamespace(key="eth0", pod=f"d/{pod['metadata']['name']}", pod_uid="", addresses=(pod["status"]["podIP"],), index=index)
        for index, pod in enumerate(local, start=2)
    ]
    kernel = no_kernel.Nftables()
    with (
        patch.multiple(nftables, connect=kernel, run_sync=no_kernel.Silent, Commands=Mock),
        patch.multiple(nftables_enforcer, Monitor=no_kernel.Silent, COALESCE=0, PERIOD=NEVER),
    ):
        enforcer = nftables_enforcer.PolicyEnforcer(api, lambda: attached)
        async with running(enforcer.run()):
            await rest(lambda: not enforcer.busy)
            await _measure_writes(measure, changes.OF_PODS, lambda: kernel.transactions)
            await _measure_writes(measure, {"pod's label": _relabelled}, lambda: kernel.transactions)


ROWS = {f"agent: transport {name}": partial(_transport, name) for name in ("vxlan", "routed", "underlay")}
ROWS |= {"agent: transport with an unreachable peer": _unreachable, "agent: transport in a refused swap": _refused_swap}
ROWS |= {"agent: transport that fails": _failing}
ROWS |= {"agent: transport routed, BGP": _bgp, "agent: masquerading": _masquerade, "agent: network policies": _policies}


def rows() -> list[str]:
    """Return the names of the rows."""
    return list(ROWS)


async def measure(size: cluster.Size, chosen: list[str], meter: Meter) -> None:
    """Measure the chosen rows."""
    await measure_rows(size, {row: ROWS[row] for row in chosen}, meter)
