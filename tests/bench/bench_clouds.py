"""What the controllers and CSI drivers of clouds ask of a cloud and how long they take: ours, and upstream's on the same doubles.

Run: python -m tests.bench.bench_clouds [aws] [gce] [controllers] [leftovers] [disks]; MOORINGS_BENCH_PEERS measures upstream's, too
(`make clouds` builds them), and what takes minutes. Both clouds are doubles on loopback that answer at once. Every program has the same API
server, moorings', and 20 nodes to begin with.
"""

from __future__ import annotations

import asyncio
import os
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kubernetes.kubelet.csi.client import CsiClient
from tests.cloud_doubles.crash_search import CrashSearch
from tests.cloud_doubles.fault_proxy import FaultProxy
from tests.cloud_doubles.loopback_only import loopback_only
from tests.differential import peers
from tests.differential.peers import Request

from . import cloud_sites as sites
from .report import PEER, PEERS, figure

SERVICES = "/api/v1/namespaces/default/services"
PATCH = {"Content-Type": "application/merge-patch+json"}
NODES, MORE_NODES, AT_ONCE, DISKS = 20, 500, 100, 50
QUIET_SECONDS, IDLE_SECONDS, PATIENCE = 3.0, 300.0, 300.0
CRASHES = 30
"""Each how many-th call of a Service's life controllers are killed at"""
RECOVERY_SECONDS = 12.0
CLOUDS, PARTS = ("aws", "gce"), ("controllers", "leftovers", "disks")
HALF = "<= half of upstream's"
Start = Callable[[Path, Path, str], Any]


class Cluster:
    """An API server with the nodes of a cloud."""

    def __init__(self, site: Any, directory: Path) -> None:
        self.site, self.server = site, peers.moorings(directory / "server")
        self.kubeconfig = sites.write_kubeconfig(directory, self.server)

    def add_nodes(self, count: int, prefix: str) -> None:
        """Start machines, and let their nodes be ready."""
        machines = self.site.machines([f"{prefix}-{number}" for number in range(count)])
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(self._add_node, machines.items()))

    def _add_node(self, machine: tuple[str, str]) -> None:
        name, provider_id = machine
        self.ask("POST", "/api/v1/nodes", {"metadata": {"name": name}, "spec": {"providerID": provider_id}})
        condition = {"type": "Ready", "status": "True", "reason": "Bench", "message": ""}
        self.ask("PATCH", f"/api/v1/nodes/{name}/status", {"status": {"conditions": [condition]}}, PATCH)

    def ask(self, method: str, path: str, body: Any = None, headers: dict[str, str] | None = None) -> Any:
        """Return what the API server answers."""
        answer = self.server.ask(Request(method, path, body, headers or {}))
        assert answer.code < 300, answer
        return answer.body

    def create(self, *names: str) -> None:
        """Create Services of type LoadBalancer."""
        for name in names:
            metadata = {"name": name, "annotations": self.site.annotations}
            self.ask("POST", SERVICES, {"metadata": metadata, "spec": {"type": "LoadBalancer", "ports": [{"port": 80}]}})

    def delete(self, *names: str) -> None:
        """Delete Services; the controllers let them go."""
        for name in names:
            self.ask("DELETE", f"{SERVICES}/{name}")

    def addresses(self) -> int:
        """Return how many Services have an address."""
        return sum(bool(each["status"]["loadBalancer"].get("ingress")) for each in self.load_balancers())

    def load_balancers(self) -> list[Any]:
        """Return the Services of type LoadBalancer."""
        return [each for each in self.ask("GET", SERVICES)["items"] if each["spec"]["type"] == "LoadBalancer"]


def controllers(site: Any, start: Start) -> None:
    """Measure controllers."""
    with tempfile.TemporaryDirectory() as name, FaultProxy(site.double.url) as proxy:
        directory, cluster = Path(name), Cluster(site, Path(name))
        running = None
        try:
            cluster.add_nodes(NODES, "node")
            running = start(directory, cluster.kubeconfig, proxy.url)
            figures(site.name, cluster, proxy, running)
        finally:
            if running is not None:
                running.close()
            cluster.server.close()


def figures(cloud: str, cluster: Cluster, proxy: FaultProxy, running: Any) -> None:
    """Count the calls of one Service, of many, of a change of nodes, and of nothing."""

    def until(what: str, condition: Callable[[], object]) -> None:
        running.until(what, condition, PATIENCE)

    def settled() -> None:
        """Wait until nothing was written for a while."""
        seen, since = -1, time.monotonic()
        while time.monotonic() - since < QUIET_SECONDS:
            if len(proxy.writes) != seen:
                seen, since = len(proxy.writes), time.monotonic()
            time.sleep(0.1)

    def calls(change: Callable[[], None]) -> int:
        before = len(proxy.log)
        change()
        settled()
        return len(proxy.log) - before

    def life(names: Sequence[str]) -> None:
        began = time.monotonic()
        cluster.create(*names)
        until("all have addresses", lambda: cluster.addresses() == len(names))
        times.append(time.monotonic() - began)
        settled()
        cluster.delete(*names)
        until("all are gone", lambda: not cluster.load_balancers())

    times: list[float] = []
    life(["first"])  # what is made once for all, and the start of the program
    times.clear()
    counts = [calls(lambda number=number: life([f"one-{number}"])) for number in range(3)]  # type: ignore[misc]
    figure(f"{cloud}: calls for one LoadBalancer Service, made and deleted", statistics.median(counts), "calls", HALF)
    figure(f"{cloud}: Service to address, the cloud answering at once", statistics.median(times), "s", "<= 1")
    names = [f"many-{number}" for number in range(AT_ONCE)]
    figure(f"{cloud}: calls for {AT_ONCE} Services, made and deleted", calls(lambda: life(names)), "calls", HALF)
    cluster.create("stays")
    until("it has an address", lambda: cluster.addresses() == 1)
    settled()
    figure(f"{cloud}: calls for {MORE_NODES} new nodes", calls(lambda: cluster.add_nodes(MORE_NODES, "more")), "calls", HALF)
    if PEERS in os.environ:  # it takes minutes
        idle(cloud, proxy)


def idle(cloud: str, proxy: FaultProxy) -> None:
    """Count the calls of some minutes in which nothing changes."""
    before = len(proxy.log)
    time.sleep(IDLE_SECONDS)
    found = proxy.log[before:]
    hour = 3600 / IDLE_SECONDS
    figure(
        f"{cloud}: calls in an hour in which nothing changes, from {IDLE_SECONDS / 60:g} minutes",
        len(found) * hour,
        "calls",
        "1/min and kind",
    )
    figure(f"{cloud}: of these, calls that write", sum(each.operation in proxy.writes for each in found) * hour, "calls", "0")


async def unchanged(site: Any) -> None:
    """Wait until the cloud stays as it is for a while: longer than any of the programs takes from its start to its first change."""
    seen, since = None, time.monotonic()
    while time.monotonic() - since < RECOVERY_SECONDS:
        found = site.double.state()
        if found != seen:
            seen, since = found, time.monotonic()
        await asyncio.sleep(0.2)


async def leftovers(site: Any, start: Start, every: int) -> None:
    """Kill controllers at calls of a Service's life, and count what is left in the cloud."""
    with tempfile.TemporaryDirectory() as name:
        directory, cluster = Path(name), Cluster(site, Path(name))

        async def prepare() -> None:
            for service in cluster.load_balancers():
                path = f"{SERVICES}/{service['metadata']['name']}"
                cluster.ask("PATCH", path, {"metadata": {"finalizers": None}}, PATCH)
                cluster.ask("DELETE", path)
            for node in cluster.ask("GET", "/api/v1/nodes")["items"]:
                cluster.ask("DELETE", f"/api/v1/nodes/{node['metadata']['name']}")
            cluster.add_nodes(3, "node")

        def life(change: Callable[[], None], end: Callable[[], object]) -> Callable[[str], Any]:
            async def run(url: str) -> None:
                if not end():
                    change()
                running = start(directory, cluster.kubeconfig, url)
                try:
                    async with asyncio.timeout(PATIENCE):
                        while not end():
                            await asyncio.sleep(0.05)
                        await unchanged(site)
                finally:
                    running.close()  # nothing of it arrives any more

            return run

        def make() -> None:
            if not cluster.load_balancers():
                cluster.create("web")

        def delete() -> None:
            if cluster.load_balancers():
                cluster.delete("web")

        try:
            ends = (lambda: cluster.addresses() == 1), (lambda: not cluster.load_balancers())
            search = CrashSearch(site.double, life(make, ends[0]), life(delete, ends[1]), prepare=prepare, every=every, recovery=10**6)
            report = await search.run()
        finally:
            cluster.server.close()
    for each in report.wrong:
        if "after creation" not in each:  # each round has a new Service, and names follow its UID
            print(f"  {each[:300]}", file=sys.stderr)
    figure(f"{site.name}: resources left after {report.crashes} crashes", report.leftovers, "", "0")


async def disks(site: Any, start: Start) -> None:
    """Create and attach disks, all at once."""
    mode = csi.VolumeCapability.AccessMode(mode=csi.VolumeCapability.AccessMode.SINGLE_NODE_WRITER)
    capability = csi.VolumeCapability(mount=csi.VolumeCapability.MountVolume(), access_mode=mode)
    with tempfile.TemporaryDirectory() as name, FaultProxy(site.double.url) as proxy:
        socket = Path(name) / "csi.sock"
        driver = start(Path(name), socket, proxy.url)
        driver.until("the driver listens", socket.exists)
        client = CsiClient(socket)
        ids = site.disk_machines(DISKS // 5 + 1)

        async def one(number: int) -> None:
            place = csi.TopologyRequirement(requisite=[csi.Topology(segments=dict([site.place]))])
            given = {"volume_capabilities": [capability], "accessibility_requirements": place}
            size = csi.CapacityRange(required_bytes=10 * 2**30)
            volume = (await client.call("CreateVolume", name=f"pvc-{number}", capacity_range=size, **given)).volume.volume_id
            await client.call("ControllerPublishVolume", volume_id=volume, node_id=ids[number // 5], volume_capability=capability)

        try:
            await one(DISKS)  # the first call of a driver imports an SDK, or connects
            before, began = len(proxy.log), time.monotonic()
            await asyncio.gather(*(one(number) for number in range(DISKS)))
            figure(f"{site.name}: {DISKS} disks at once, created and attached", time.monotonic() - began, "s", HALF)
            figure(f"{site.name}: calls for these disks", len(proxy.log) - before, "calls", HALF)
        finally:
            await client.close()
            driver.close()


def measure(site: Any) -> None:
    """Measure ours, then upstream's."""
    sides = [("", "", partial(sites.start_ours, site), partial(sites.start_our_driver, site))]
    if PEERS in os.environ:
        sides.append((site.upstream, site.driver, site.start_upstream, site.start_driver))
    for name, driver, start, start_driver in sides:
        works: tuple[tuple[str, Callable[[], object]], ...] = (
            (name, partial(controllers, site, start)),
            (name, lambda start=start: asyncio.run(leftovers(site, start, CRASHES))),
            (driver, lambda start=start_driver: asyncio.run(disks(site, start))),
        )
        for part, (peer, work) in zip(PARTS, works, strict=True):
            if part in chosen(PARTS, PARTS if PEERS in os.environ else ("controllers", "disks")):
                os.environ[PEER] = peer
                site.reset()
                work()
    del os.environ[PEER]


def chosen(known: Sequence[str], default: Sequence[str]) -> Sequence[str]:
    """Return those of some words that the command line has, the default where it has none of them."""
    return [each for each in known if each in sys.argv[1:]] or default


def main() -> None:
    """Measure the clouds and parts that are named."""
    sites.own_network()
    with loopback_only():
        for site in [kind() for kind in (sites.Aws, sites.Gce) if kind.name in chosen(CLOUDS, CLOUDS)]:
            with site.double:
                measure(site)


if __name__ == "__main__":
    main()
