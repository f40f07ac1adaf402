"""Swapping the proxy backend on a running node: no connection is lost, no rule is left."""

import asyncio
import contextlib
import tempfile
import threading
from dataclasses import replace
from pathlib import Path

import pytest

from moorings_core.client.resources import CONFIG_MAPS, ENDPOINT_SLICES, NODES, SERVICES
from moorings_core.config import cluster_file
from moorings_core.kernel import bpf
from moorings_core.kernel.ipvs import MISSING, is_there
from moorings_core.kernel.nftables import wire
from moorings_core.ports.cluster import ClusterConfig, NetworkConfig, ServicesConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.proxy import BACKEND, ERROR, ProxyError
from moorings_core.swaps.services.node import ProxySwap
from moorings_proxy import component
from moorings_proxy.component import ProxyComponent
from moorings_proxy.ebpf import EbpfProxy, compiler
from moorings_proxy.ebpf.compiler import missing
from moorings_proxy.ipvs import IpvsProxy
from moorings_proxy.nftables import NftablesProxy, family_table
from moorings_proxy.nftables.family_table import FamilyTable
from moorings_proxy.nftables.ruleset import Ruleset
from moorings_testing import netlab, until

pytestmark = pytest.mark.netns
CONFIG = ClusterConfig(network=NetworkConfig(pod_cidrs=("10.64.0.0/16",)), services=ServicesConfig(cidrs=("10.96.0.0/16",)))
VIP = "10.96.0.20"


class SecondProxy(NftablesProxy):
    """The same under another name: on every kernel there is something to be exchanged with."""

    table = "moorings_second"

    def _make_families(self):
        return [FamilyTable(Ruleset(f, self.table), self._settings, self._connection, self._commands) for f in (wire.IPV4, wire.IPV6)]


class RefusingProxy:
    """One that this kernel is not good enough for."""

    def __init__(self, settings) -> None:
        raise ProxyError("this kernel lacks everything")


class LateProxy(SecondProxy):
    """One that finds out what is missing when half of it is in the kernel, as clang is for ebpf."""

    async def sync(self, table) -> None:
        await super().sync(table)
        raise ProxyError("there is no compiler")


class BrokenProxy(SecondProxy):
    """One with a fault of its own."""

    async def sync(self, table) -> None:
        raise KeyError("a fault")


class EndlessProxy(SecondProxy):
    """One that never serves."""

    table = "moorings_endless"

    async def sync(self, table) -> None:
        await super().sync(table)
        await asyncio.Event().wait()


MADE = {"nftables": NftablesProxy, "second": SecondProxy, "ipvs": IpvsProxy, "ebpf": EbpfProxy, "refusing": RefusingProxy}
MADE |= {"late": LateProxy, "broken": BrokenProxy, "endless": EndlessProxy}
REASONS = {"refusing": "this kernel lacks everything", "late": "there is no compiler", "broken": "KeyError: 'a fault'"}


@pytest.fixture(autouse=True)
def installed_names(monkeypatch) -> None:
    """A cluster file may name only installed backends."""
    installed = cluster_file.installed
    monkeypatch.setattr(cluster_file, "installed", lambda port: MADE if port == "proxy" else installed(port))


def config_map(backend: str) -> dict:
    return {"metadata": {"name": "moorings", "namespace": "kube-system"}, "data": {"cluster.yaml": f"services: {{backend: {backend}}}"}}


async def populate(client, *addresses: str) -> None:
    ports = [{"name": "t", "port": 80, "protocol": "TCP"}, {"name": "u", "port": 80, "protocol": "UDP"}]
    service = {"metadata": {"name": "web", "namespace": "default"}, "spec": {"clusterIPs": [VIP], "clusterIP": VIP, "ports": ports}}
    await client.create(SERVICES, service)
    metadata = {"name": "web-1", "namespace": "default", "labels": {"kubernetes.io/service-name": "web"}}
    slice_ports = [{"name": p["name"], "port": 8080, "protocol": p["protocol"]} for p in ports]
    endpoints = [{"addresses": [a], "conditions": {"ready": True}, "nodeName": "n1"} for a in addresses]
    await client.create(ENDPOINT_SLICES, {"metadata": metadata, "addressType": "IPv4", "ports": slice_ports, "endpoints": endpoints})
    await client.create(NODES, {"metadata": {"name": "n1"}})
    await client.create(CONFIG_MAPS, config_map("nftables"))


@contextlib.asynccontextmanager
async def exchanging(client, lab, cgroup: str = "", directory: Path | None = None):
    root = tempfile.TemporaryDirectory()
    context = NodeContext("n1", ("172.30.0.2",), client, CONFIG, directory or Path(root.name), Path("/nowhere"), cgroup)

    def make(name: str) -> ProxyComponent:
        return ProxyComponent(context, lambda settings: MADE[name](replace(settings, netns=lab.node)))

    task = asyncio.create_task(ProxySwap(context, make).run())
    try:
        yield
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        root.cleanup()


async def says(client, name: str, wanted: str | None) -> None:
    """Wait until the Node says so; the test's own timeout bounds it."""
    while (await client.get(NODES, "n1"))["metadata"].get("annotations", {}).get(name) != wanted:
        await asyncio.sleep(0.05)


async def tables(lab) -> set[str]:
    return set((await asyncio.to_thread(lab.run, "node", "nft", "list tables")).splitlines())


class Traffic:
    """New connections and datagrams all the time."""

    def __init__(self, lab, where: str) -> None:
        self.lost: list[str] = []
        self.answered = 0
        self.servers: set[str] = set()
        self._stop = threading.Event()
        self._threads = [threading.Thread(target=self._ask, args=(ask, where)) for ask in (lab.tcp, lab.udp)]

    def _ask(self, ask, where: str) -> None:
        while not self._stop.is_set():
            try:
                self.servers.add(ask(where, VIP, 80, 5).split()[0])
                self.answered += 1
            except OSError as error:
                self.lost.append(repr(error))

    def __enter__(self):
        for thread in self._threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self._stop.set()
        for thread in self._threads:
            thread.join(20)


@pytest.fixture(params=["second", "ipvs", "ebpf"])
def other(request) -> str:
    """The backend that nftables is exchanged with."""
    if request.param == "ipvs" and not is_there():
        pytest.skip(f"{MISSING}; `make test-vm` runs this in a machine that has them")
    if request.param == "ebpf" and (lacking := missing()):
        pytest.skip(lacking)
    return request.param


@pytest.fixture
def cgroup(lab, other: str):
    with netlab.cgroup(lab) if other == "ebpf" else contextlib.nullcontext("") as name:
        yield name
        if name:
            left = bpf.FILE_SYSTEM / "moorings" / str(lab.cgroup.stat().st_ino)
            assert not left.exists()


async def test_a_proxy_is_exchanged_and_back_under_traffic_without_a_lost_connection(
    lab, client, other: str, cgroup: str, monkeypatch
) -> None:
    monkeypatch.setattr(component, "LEAVE_EVERY", 0.5)
    pods = [lab.pod() for _ in range(3)]
    lab.serve("p1")
    lab.serve("p2")
    await populate(client, pods[0][1], pods[1][1])
    async with exchanging(client, lab, cgroup):
        await says(client, BACKEND, "nftables")
        streams = [await asyncio.to_thread(lab.connect, "p3", VIP, 80)]
        streams[0].recv(100)
        with Traffic(lab, "p3") as traffic:
            for backend in (other, "nftables"):
                await client.update(CONFIG_MAPS, config_map(backend))
                await says(client, BACKEND, backend)
                before = traffic.answered
                while traffic.answered < before + 20:
                    await asyncio.sleep(0.05)
                streams.append(await asyncio.to_thread(lab.connect, "p3", VIP, 80))
                streams[-1].recv(100)
                for stream in streams:
                    await asyncio.to_thread(stream.sendall, b"still there")
                    assert await asyncio.to_thread(stream.recv, 100) == b"still there"
        assert traffic.lost == []
        for stream in streams:
            stream.close()
        while {f"table ip {MADE[other].table}", f"table ip6 {MADE[other].table}"} & await tables(lab):
            await asyncio.sleep(0.1)  # an ARP table stays as long as the routes do: until ip_vs forgets the last flow, minutes later
        assert "table ip moorings_proxy" in await tables(lab)


@pytest.mark.parametrize("other", ["ebpf"], indirect=True)
async def test_an_endpoint_that_leaves_while_the_programs_are_compiled_gets_no_more_traffic(lab, client, cgroup, monkeypatch) -> None:
    build = compiler.build
    has_begun, may_finish = threading.Event(), threading.Event()

    def slow_build() -> bytes:
        has_begun.set()
        may_finish.wait(60)
        return build()

    async def has_only_new_endpoint() -> bool:
        return (await asyncio.to_thread(lab.tcp, "p3", VIP, 80, 5)).startswith("p2")

    monkeypatch.setattr(compiler, "build", slow_build)
    pods = [lab.pod() for _ in range(3)]
    lab.serve("p1")
    lab.serve("p2")
    await populate(client, pods[0][1])
    async with exchanging(client, lab, cgroup):
        await says(client, BACKEND, "nftables")
        await client.update(CONFIG_MAPS, config_map("ebpf"))
        await until(has_begun.is_set, "the compiler runs")
        await client.patch(ENDPOINT_SLICES, "web-1", "default", {"endpoints": [{"addresses": [pods[1][1]], "nodeName": "n1"}]})
        await until(has_only_new_endpoint, "the old proxy has the change")
        with Traffic(lab, "p3") as traffic:
            may_finish.set()
            await says(client, BACKEND, "ebpf")
        await client.update(CONFIG_MAPS, config_map("nftables"))
        await says(client, BACKEND, "nftables")
    assert traffic.servers == {"p2"}


@pytest.mark.parametrize("backend", REASONS)
async def test_an_unusable_backend_is_reported_and_the_current_one_keeps_serving(lab, client, backend) -> None:
    pods = [lab.pod(), lab.pod()]
    lab.serve("p1")
    await populate(client, pods[0][1])
    async with exchanging(client, lab):
        await says(client, BACKEND, "nftables")
        with Traffic(lab, "p2") as traffic:
            await client.update(CONFIG_MAPS, config_map(backend))
            await says(client, ERROR, f"{backend}: {REASONS[backend]}")
            await client.update(CONFIG_MAPS, config_map("nftables"))
            await says(client, ERROR, None)
        assert traffic.lost == [] and traffic.answered
        await says(client, BACKEND, "nftables")
        while "table ip moorings_second" in await tables(lab):
            await asyncio.sleep(0.1)


async def test_a_backend_that_never_serves_is_given_up_for_the_next_choice(lab, client) -> None:
    pods = [lab.pod(), lab.pod()]
    lab.serve("p1")
    await populate(client, pods[0][1])
    async with exchanging(client, lab):
        await says(client, BACKEND, "nftables")
        with Traffic(lab, "p2") as traffic:
            await client.update(CONFIG_MAPS, config_map("endless"))
            while "table ip moorings_endless" not in await tables(lab):
                await asyncio.sleep(0.1)
            await client.update(CONFIG_MAPS, config_map("second"))
            await says(client, BACKEND, "second")
            await client.update(CONFIG_MAPS, config_map("nftables"))
            await says(client, BACKEND, "nftables")
        assert traffic.lost == [] and traffic.answered
        while "table ip moorings_endless" in await tables(lab):
            await asyncio.sleep(0.1)


async def test_an_agent_that_was_off_during_a_swap_removes_the_old_backend(lab, client, tmp_path) -> None:
    await populate(client, lab.pod()[1])
    async with exchanging(client, lab, directory=tmp_path):
        await says(client, BACKEND, "nftables")
    await client.update(CONFIG_MAPS, config_map("second"))
    async with exchanging(client, lab, directory=tmp_path):
        await says(client, BACKEND, "second")
        assert {name.split()[-1] for name in await tables(lab)} == {"moorings_second"}


async def test_every_client_keeps_its_endpoint_through_a_swap(lab, client, other: str, cgroup: str, monkeypatch) -> None:
    monkeypatch.setattr(component, "LEAVE_EVERY", 0.5)
    monkeypatch.setattr(family_table, "CHUNK", 2)
    pods = [lab.pod() for _ in range(12)]
    servers, clients = pods[:4], [name for name, _, _ in pods[4:]]
    for name, _, _ in servers:
        lab.serve(name)
    await populate(client, *(address for _, address, _ in servers))
    await client.patch(SERVICES, "web", "default", {"spec": {"sessionAffinity": "ClientIP"}})

    async def sessions() -> list[str]:
        return [(await asyncio.to_thread(lab.tcp, name, VIP, 80, 5)).split()[0] for name in clients]

    async with exchanging(client, lab, cgroup):
        await says(client, BACKEND, "nftables")
        before = await sessions()
        for backend in (other, "nftables"):
            await client.update(CONFIG_MAPS, config_map(backend))
            await says(client, BACKEND, backend)
            assert await sessions() == before
