"""A lab on metal with a floating egress address: two gateways, a client pod on a third node, and a host outside."""

from __future__ import annotations

import socket
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import dataclass

from moorings_core.kernel.namespaces import call_in
from moorings_labs.cluster import Cluster
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.lab import places

LAB = {"profile": "default", "nodes": [{"name": "server", "roles": ["server", "node"]}, {"count": 2, "labels": {"egress": "yes"}}]}
PERIOD = 0.01


@dataclass
class EgressLab:
    """address: the egress address of the namespace `default`."""

    cluster: Cluster
    address: str
    client: places.Place
    outside: places.Place

    def holder(self) -> str:
        """Return the node that the Lease names."""
        leases = self.cluster.get("leases", "-n", "kube-system", "-l", "moorings.dev/egress-address")["items"]
        return leases[0]["spec"]["holderIdentity"] if leases else ""

    @contextmanager
    def flow(self) -> Iterator[socket.socket]:
        """One UDP flow from the pod to the host outside."""
        with call_in(self.client.netns, lambda: socket.socket(socket.AF_INET, socket.SOCK_DGRAM)) as sock:
            sock.settimeout(PERIOD)
            yield sock

    def longest_gap(self, sock: socket.socket, is_over) -> float:
        """Send until `is_over()` and the next answer; return the longest time without one. Every answer must show the egress address."""
        last, longest, deadline = time.monotonic(), 0.0, time.monotonic() + 90
        while time.monotonic() < deadline:
            mark = b"over" if is_over() else b"before"
            sock.sendto(mark, (self.outside.address, 7777))
            try:
                source, echoed = sock.recv(100).split()
            except TimeoutError:
                continue
            assert source.decode() == f"{self.address}/outside"
            longest, last = max(longest, time.monotonic() - last), time.monotonic()
            if echoed == b"over":
                return longest
            time.sleep(PERIOD)
        raise TimeoutError("the pod does not reach the outside")

    def fail_over(self) -> float:
        """Take the holder's link down; return for how many seconds the pod was cut off."""
        holder = self.holder()
        is_down, may_heal = threading.Event(), threading.Event()

        def fault() -> None:
            with self.cluster.fault("link-down", holder):
                is_down.set()
                may_heal.wait()

        with self.flow() as sock, ThreadPoolExecutor(1) as pool:
            self.longest_gap(sock, lambda: True)
            injected = pool.submit(fault)
            try:
                gap = self.longest_gap(sock, lambda: is_down.is_set() or injected.done())
                assert self.holder() not in ("", holder)
            finally:
                may_heal.set()
                injected.result()
        self.cluster.kubectl("wait", "--for=condition=Ready", f"node/{holder}")
        return gap


@contextmanager
def egress_lab() -> Iterator[EgressLab]:
    with temporary_lab({"lab": LAB}) as cluster, places.outside(cluster) as outside, places.echoing([outside]):
        address = places.layout(cluster).address(239)
        parameters = [
            f"pools=[{places.layout(cluster).address(238)}]",
            f"egressAddresses=[{address}]",
            'egressNodeSelector={egress: "yes"}',
        ]
        cluster.moorings("swap", "cloud", "metal", *(f"-p{parameter}" for parameter in parameters))
        cluster.kubectl("annotate", "namespace", "default", f"moorings.dev/egress-addresses={address}")
        cluster.apply(places.web("client", client="server"))
        lab = EgressLab(cluster, address, places.pods(cluster, "default", "client")[0], outside)
        cluster.wait_for("a node holds the address", lab.holder)
        yield lab
