"""Random swaps with kills under traffic. MOORINGS_SWAPS, MOORINGS_SWAP_RATE and MOORINGS_TEST_OFFSET set count, requests/s and seed."""

import asyncio
import os
import subprocess
import time
from random import Random

import pytest

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.swaps.choice import PATHS
from moorings_core.swaps.stored_file import read_file
from moorings_labs.pytest_plugin import temporary_lab
from tests import etcd_process
from tests.e2e.lab import places
from tests.e2e.lab.load_parts import connections, pages, queries, stream
from tests.e2e.moves.writers import Writers

from .random_swaps import ETCD, answered, rounds, section_of, swap_with_kill, words_for, write_objects
from .swapper import swapper_kubeconfig

COUNT = int(os.environ.get("MOORINGS_SWAPS", "14"))
RATE = int(os.environ.get("MOORINGS_SWAP_RATE", "200"))
PORTS = os.environ.get("MOORINGS_SWAP_PORTS", "").split() or list(PATHS)
pytestmark = [pytest.mark.lab, pytest.mark.timeout(600 + 60 * COUNT)]
CLUSTER = """
network: {podCIDRs: [10.200.0.0/16]}
services: {CIDRs: [10.201.0.0/20]}
gateway: {backend: haproxy}
storage: [{name: local, backend: hostpath, default: true}]
lab: {profile: default, nodes: [{name: server, roles: [server]}, {count: 2}]}
"""
ENTRANCES = """
apiVersion: v1
kind: Service
metadata: {name: echo}
spec: {type: LoadBalancer, selector: {name: two}, ports: [{name: web, port: 80, targetPort: 8080}, {name: echo, port: 7777}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: echo}
spec: {defaultBackend: {service: {name: echo, port: {number: 80}}}}
"""


@pytest.fixture(scope="module")
def lab(request):
    with temporary_lab(CLUSTER, request) as lab:
        yield lab


@pytest.fixture
def etcd(lab, tmp_path):
    command = ["nsenter", f"--net={places.node(lab, 'server').netns}", etcd_process.program(), "--data-dir", tmp_path / "etcd"]
    with subprocess.Popen(command, stderr=subprocess.DEVNULL) as process:
        try:
            lab.wait_for("etcd", lambda: lab.node("server", "busybox", "wget", "-qO-", f"{ETCD}/health"))
            yield
        finally:
            process.kill()


def address_of(lab, kind):
    address = lab.wait_for(f"the {kind}'s address", lambda: lab.get(kind, "echo")["status"]["loadBalancer"].get("ingress"), 90)[0]["ip"]
    lab.wait_for(f"the {kind}'s answer", lambda: lab.node("server", "busybox", "wget", "-qO-", f"http://{address}/name"), 90)
    return address


async def swap_at_random(lab, kubeconfig):
    """Return the rounds that did not end as they should."""
    random = Random(int(os.environ.get("MOORINGS_TEST_OFFSET", "0")))
    client = HttpClient.from_kubeconfig(lab.kubeconfig)
    acknowledged = set()
    writing = asyncio.create_task(write_objects(client, acknowledged))
    surprises = []
    try:
        for round_ in rounds(random, COUNT, PORTS):
            section = section_of(round_.port)
            words = words_for(random, round_, section.read(await read_file(client)))
            node = random.choice(["node-1", "node-2"])
            status, phase = await swap_with_kill(lab, client, words, round_, node, kubeconfig)
            victim = node if round_.victim == "agent" else round_.victim
            line = f"{round_.port} {' '.join(words)}: {victim} killed in {phase}: {status['phase']} {status.get('message', '')}"
            print(time.strftime("%T"), round_.number, line, flush=True)
            stored = section.read(await answered(lambda: read_file(client))).to_json()
            expected = {"Completed": status.get("target"), "RolledBack": status.get("source")}.get(status["phase"])
            if stored != expected or status.get("reason") not in (None, "Cancelled"):
                surprises.append(line)
        writing.cancel()
        assert acknowledged
        assert acknowledged <= {item["metadata"]["name"] for item in (await client.list(CONFIG_MAPS, "default")).items}
    finally:
        writing.cancel()
        await asyncio.gather(writing, return_exceptions=True)
        await client.close()
    return surprises


def test_random_swaps_with_kills_lose_nothing(lab, etcd, tmp_path):
    lab.apply(places.web("echo", one="node-1", two="node-2") + ENTRANCES)
    client, server = places.pods(lab, "default", "one", "two")
    database = Writers(lab, "default").start()
    service = f"{lab.get('service', 'echo')['spec']['clusterIP']}:7777"
    balancer = f"{address_of(lab, 'service')}:7777"
    nameserver = lab.get("service", "kube-dns", "-n", "kube-system")["spec"]["clusterIP"]
    questions = queries(nameserver, "echo.default.svc.cluster.local")
    from_pod = [
        questions,
        connections(service, RATE * 0.1),
        stream(service, RATE * 0.8),
        stream(f"{server.address}:7777"),
        stream(balancer),
    ]
    shop = f"http://{address_of(lab, 'ingress')}:80/name"
    from_outside = [pages(shop, RATE * 0.05, keep_alive=True), connections(balancer, RATE * 0.05), stream(balancer)]
    with (
        places.echoing([server]),
        places.outside(lab) as outside,
        lab.mixed_load(from_pod, client.source) as inner,
        lab.mixed_load(from_outside, outside.source) as outer,
    ):
        surprises = asyncio.run(swap_at_random(lab, swapper_kubeconfig(lab, tmp_path)))
    for load in (inner, outer):
        print(load, *load.failures[:: 1 + load.failed // 40], sep="\n")
    print(lab.kubectl("events", "--all-namespaces", "--types=Warning").stdout)
    assert surprises == []
    dns, *others = inner.report.parts
    assert sum(part.failed for part in others) + outer.failed == 0
    assert dns.failed <= COUNT // 3, "a killed agent loses only a query that it has read"
    assert database.has_every_record()
    lab.moorings("check")
