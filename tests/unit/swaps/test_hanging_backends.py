"""A vendor's backend that hangs blocks neither the rollback nor the next swap."""

import asyncio
import threading
from contextlib import asynccontextmanager
from types import ModuleType, SimpleNamespace

import pytest

from moorings_core.client.resources import BACKEND_SWAPS, NODES
from moorings_core.config import backend_calls, backends
from moorings_core.kubernetes.store import swap as store_swap
from moorings_core.kubernetes.store.active_store import ActiveStore
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.network import transport_calls
from moorings_core.ports.cluster import DnsConfig
from moorings_core.ports.network import ERROR, Transport
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import annotation_of, name_of
from moorings_core.swaps import phases
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.choice import Choice
from moorings_core.swaps.cloud.node import NodeClouds
from moorings_core.swaps.dns import node as dns_node
from moorings_core.swaps.gateway.node import GatewaySwap
from moorings_core.swaps.network import probes
from moorings_core.swaps.network.node import NetworkSwap
from moorings_core.swaps.network.steps import NetworkSteps
from moorings_core.swaps.requests import SwapRefused, create_swap, run_swap
from moorings_core.swaps.services import node as proxy_node
from moorings_core.swaps.storage.node import StorageDrivers
from moorings_core.swaps.storage.steps import StorageSteps
from moorings_core.swaps.store import steps as store_steps
from moorings_testing import until

from .world import swap_world

ROUTED = {"port": "network", "backend": "routed"}
UNDERLAY = {"port": "network", "backend": "underlay"}


class Vendor(Transport):
    """A network backend and its transport, which hangs in the method that `fault` names if it is `routed`."""

    def __init__(self, name, fault):
        self.name = name
        self._fault = fault

    def create(self, context, parameters):
        return SimpleNamespace(run=asyncio.Event().wait)

    def transport(self, context, parameters):
        return self

    def check(self, parameters):
        if self._hangs_in("check"):
            self._fault.released.wait()

    async def accept(self, own, peers):
        if self._hangs_in("accept"):
            await asyncio.Event().wait()

    async def carry(self, own, peers):
        if self._hangs_in("carry"):
            await asyncio.Event().wait()

    async def withdraw(self):
        pass

    def _hangs_in(self, method):
        hangs = (self.name, method) == ("routed", self._fault.method)
        self._fault.has_hung |= hangs
        return hangs

    def overhead(self, addresses):
        return 0


@pytest.fixture
def fault(monkeypatch):
    fault = SimpleNamespace(method="", has_hung=False, released=threading.Event())
    load = backends.load
    monkeypatch.setattr(backends, "load", lambda port, name: Vendor(name, fault) if port == "network" else load(port, name))
    monkeypatch.setattr(probes, "_delete_trial_routes", lambda: None)  # the test has no namespace of its own
    monkeypatch.setattr(transport_calls, "GRACE_SECONDS", 0.2)
    yield fault
    fault.released.set()


@asynccontextmanager
async def one_node(component, directory, text=""):
    async with swap_world(text, nodes=()) as world:
        world.steps["network"] = NetworkSteps()
        await world.add_node("n1")
        context = NodeContext("n1", ("192.0.2.1",), world.client, await world.config(), directory, directory)
        world.tasks["n1"] = asyncio.create_task(component(context).run())
        yield world


@pytest.mark.parametrize("method", ["check", "carry"])
async def test_a_cancelled_swap_interrupts_a_transport(fault, tmp_path, method):
    fault.method = method
    async with one_node(NetworkSwap, tmp_path) as world:
        swap = await create_swap(world.client, ROUTED)
        await until(lambda: fault.has_hung, "the call has begun")
        await world.client.delete(BACKEND_SWAPS, name_of(swap))
        status = await asyncio.wait_for(run_swap(world.client, UNDERLAY), transport_calls.CALL_SECONDS / 2)
        assert status["source"]["backend"] == "vxlan"


@pytest.mark.parametrize("method", ["accept", "carry"])
async def test_a_transport_that_hangs_is_reported_and_rolled_back(fault, tmp_path, monkeypatch, method):
    fault.method = method
    monkeypatch.setattr(transport_calls, "CALL_SECONDS", 0.3)
    errors = []
    async with one_node(NetworkSwap, tmp_path) as world:
        patch = world.client.patch

        async def recording(resource, *arguments, **options):
            patched = await patch(resource, *arguments, **options)
            errors.append(annotation_of(patched, ERROR))
            return patched

        monkeypatch.setattr(world.client, "patch", recording)
        with pytest.raises(SwapRefused, match=r"n1: routed: a call has not returned.*rolled back"):
            await run_swap(world.client, ROUTED)
        await run_swap(world.client, UNDERLAY)
        assert f"routed: {transport_calls.HUNG}" in errors
        assert not annotation_of(await world.client.get(NODES, "n1"), ERROR)


async def test_a_swap_can_be_cancelled_while_its_parameters_are_validated(fault, monkeypatch):
    def validate(section, text, target):
        Vendor(target.backend, fault).check({})
        return target

    fault.method = "check"
    monkeypatch.setattr(phases, "checked_target", validate)
    async with swap_world() as world:
        swap = await create_swap(world.client, ROUTED)
        await until(lambda: fault.has_hung, "the validation has begun")
        await world.client.delete(BACKEND_SWAPS, name_of(swap))
        await asyncio.wait_for(run_swap(world.client, UNDERLAY), 30)


async def test_a_proxy_that_never_serves_is_rolled_back(tmp_path, monkeypatch):
    started = []

    def make(name):
        started.append(name)
        proxy = SimpleNamespace(serving=asyncio.Event(), run=asyncio.Event().wait, leave=lambda: None)
        if name == "nftables":
            proxy.serving.set()
        return proxy

    monkeypatch.setattr(backends, "check", lambda *_: None)
    monkeypatch.setattr(proxy_node, "has_route", lambda _: True)
    monkeypatch.setattr(proxy_node, "OUTGOING_SECONDS", 0.01)
    async with one_node(lambda context: proxy_node.ProxySwap(context, make), tmp_path) as world:
        spec = {"port": "services", "backend": "ipvs"}
        swap = await create_swap(world.client, spec)
        await until(lambda: "ipvs" in started, "the proxy has started")
        await world.client.delete(BACKEND_SWAPS, name_of(swap))
        await asyncio.wait_for(run_swap(world.client, spec | {"dryRun": True}), 30)


class Proxy:
    """Serves at once. It never withdraws, and its clean-up waits for `released`."""

    def __init__(self, released):
        self.serving = asyncio.Event()
        self.withdrawn = asyncio.Event()
        self._released = released

    async def run(self):
        self.serving.set()
        try:
            await asyncio.Event().wait()
        finally:
            await self._released.wait()

    def leave(self):
        pass


async def test_a_proxy_whose_removal_hangs_is_not_started_again(tmp_path, monkeypatch):
    released = asyncio.Event()
    monkeypatch.setattr(proxy_node, "STOP_SECONDS", 0.01)
    (tmp_path / "proxies").mkdir()
    (tmp_path / "proxies/ipvs").touch()
    async with one_node(lambda context: proxy_node.ProxySwap(context, lambda _: Proxy(released)), tmp_path) as world:
        with pytest.raises(SwapRefused, match="n1: ipvs: its removal hangs"):
            await run_swap(world.client, {"port": "services", "backend": "ipvs"})
        released.set()


WITHOUT_BACKENDS = "{storage: [], cloud: {backend: none}, services: {backend: external, dns: {backend: external}}}"
NODE_SIDES = {
    "services": proxy_node.ProxySwap,
    "dns": lambda context: dns_node.DnsSwap(context, context.root / "resolv.conf"),
    "gateway": GatewaySwap,
    "cloud": NodeClouds,
    "storage": lambda context: StorageDrivers(context, SimpleNamespace(on_registered=[], drivers={})),
}
OWN_DNS = {"port": "dns", "backend": DnsConfig().backend}


def replace_create(monkeypatch, spec, create):
    port = "proxy" if spec["port"] == "services" else spec["port"]
    backend = backends.load(port, spec["backend"])
    monkeypatch.setattr(backend if isinstance(backend, ModuleType) else type(backend), "create", create)
    monkeypatch.setattr(backends, "check", lambda *_: None)


@pytest.mark.parametrize(
    "spec",
    [
        {"port": "services", "backend": "nftables"},
        OWN_DNS,
        {"port": "gateway", "backend": "haproxy"},
        {"port": "cloud", "backend": "metal", "parameters": {"pools": ["192.0.2.128/28"]}},
        {"port": "storage", "name": "new", "backend": "hostpath"},
    ],
    ids=lambda spec: spec["port"],
)
async def test_a_backend_whose_create_blocks_is_refused(fault, tmp_path, monkeypatch, spec):
    def create(*_):
        assert threading.current_thread() is not threading.main_thread(), "this would stop the event loop"
        fault.released.wait()

    replace_create(monkeypatch, spec, create)
    monkeypatch.setattr(backend_calls, "FACTORY_SECONDS", 0.05)
    async with one_node(NODE_SIDES[spec["port"]], tmp_path, WITHOUT_BACKENDS) as world:
        world.steps["storage"] = StorageSteps()
        with pytest.raises(SwapRefused, match=f"n1: the backend '{spec['backend']}' has not answered"):
            await run_swap(world.client, spec | {"dryRun": True})


async def test_a_dns_server_may_use_the_loop_in_create_but_has_to_publish_its_endpoint(tmp_path, monkeypatch):
    replace_create(monkeypatch, OWN_DNS, lambda *_: SimpleNamespace(loop=asyncio.get_running_loop(), run=asyncio.Event().wait))
    monkeypatch.setattr(dns_node, "PUBLISH_SECONDS", 0.01)
    monkeypatch.setattr(dns_node, "LINGER_SECONDS", 0.01)
    async with one_node(NODE_SIDES["dns"], tmp_path, WITHOUT_BACKENDS) as world:
        with pytest.raises(SwapRefused, match=r"has not published its endpoint.*rolled back"):
            await run_swap(world.client, OWN_DNS)


class StuckStore(MemoryStore):
    async def continue_from(self, revision):
        await asyncio.Event().wait()

    async def close(self):
        await asyncio.Event().wait()


async def test_a_store_that_neither_takes_the_copy_nor_closes_is_given_up(tmp_path, monkeypatch):
    async def open_store(*_):
        return StuckStore()

    monkeypatch.setattr(store_swap, "STOP_SECONDS", 0.01)
    store = store_swap.SwappableStore(MemoryStore())
    steps = store_steps.StoreSteps(store, tmp_path, ActiveStore("memory"), open_store, "server")
    with pytest.raises(SwapFailed, match="has not taken the copy in time"):
        await asyncio.wait_for(steps._copy(Choice("vendor"), 1), 30)
    assert steps.in_use({}).backend == "memory"
    assert not list(tmp_path.iterdir())
