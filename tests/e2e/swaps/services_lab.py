"""A lab with ranges and a domain of its own, and traffic through its Services and DNS."""

from __future__ import annotations

import asyncio
import json
import os
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from moorings_core.client.http import HttpClient
from moorings_core.swaps.backend_swap import Status
from moorings_core.swaps.requests import run_swap
from moorings_labs.cluster import Cluster
from moorings_labs.faults import processes
from moorings_labs.lab import find_lab
from tests.e2e.lab import places
from tests.e2e.lab.load_parts import connections, lookups, stream

NODES = ("node-1", "node-2")
PODS = "10.200.0.0/16"
DOMAIN = "shop.internal"
DNS_IP = "10.201.0.10"
WEB_IP = "10.201.0.80"
WEB_NAME = f"web.default.svc.{DOMAIN}"
NODE_PORT = 30007
RATE = 10
"""Of new connections to each address, and of DNS queries"""
WEB = f"""
apiVersion: v1
kind: Service
metadata: {{name: web}}
spec: {{type: NodePort, clusterIP: {WEB_IP}, selector: {{app: web}}, ports: [{{port: 7, targetPort: 7777, nodePort: {NODE_PORT}}}]}}
"""


def cluster_file(proxy: str = "nftables", dns: str = "builtin") -> str:
    """The default timers: an agent's restart is not the loss of its node."""
    services = {"backend": proxy, "CIDRs": ["10.201.0.0/20"], "dns": {"backend": dns, "domain": DOMAIN, "upstreams": ["127.0.0.1"]}}
    lab = {"profile": "default", "nodes": [{"name": "server", "roles": ["server"]}, {"count": 2}]}
    return json.dumps({"network": {"podCIDRs": [PODS]}, "services": services, "lab": lab})


def workload(lab: Cluster) -> list[places.Place]:
    """Return a client and the two pods of the Service `web`."""
    lab.apply(places.web("client", client="node-1") + places.web("web", one="node-1", two="node-2") + WEB)
    return places.pods(lab, "default", "client", "one", "two")


@contextmanager
def lossless_traffic(lab: Cluster) -> Iterator[None]:
    """Requests over new and lasting connections, streams, and DNS queries that are sent only once."""
    client, *servers = workload(lab)
    node_port = f"{places.node(lab, 'node-2').address}:{NODE_PORT}"
    parts = [lookups(DNS_IP, WEB_NAME, RATE)]
    for address in (f"{WEB_IP}:7", node_port):
        parts += [connections(address, RATE), stream(address), stream(address, RATE)]
    with places.echoing(servers), lab.mixed_load(parts, client.source) as load:
        yield
        load.wait_answers(100)
    print(load.report)
    assert load.failures[:5] == []


def proxy_tables(lab: Cluster, node: str) -> set[str]:
    return set(lab.node(node, "nft", "list", "tables").split()) & {"moorings_proxy", "moorings_ebpf", "kube-proxy"}


def refusal(lab: Cluster, *words: str) -> str:
    """Return what a swap that has to fail prints."""
    result = lab.moorings("swap", *words, check=False)
    assert result.returncode != 0, result.stdout
    return result.stderr


def swap_with_kills(lab: Cluster, port: str, backend: str, node: str = "node-2") -> None:
    """Complete a swap, with kill -9 of a node's agent or of the server for each phase that the client sees."""
    process = partial(processes.process_of, find_lab(lab.name), node, "server" if node == "server" else "agent")
    phases = set()

    def kill(status: Status) -> None:
        if status.get("phase") in {"Checking", "Preparing", "Switching", "Verifying", "Retiring"} - phases:
            phases.add(status["phase"])
            before = process()
            os.kill(before, signal.SIGKILL)
            processes.wait_until(lambda: process() != before, f"{node} has not restarted")

    async def swap() -> None:
        client = HttpClient.from_kubeconfig(lab.kubeconfig)
        try:
            await run_swap(client, {"port": port, "backend": backend, "timeoutSeconds": 180}, kill)
        finally:
            await client.close()

    asyncio.run(swap())
    assert phases
    lab.wait_for("the server answers", lambda: lab.kubectl("get", "--raw", "/readyz").stdout, 60)
