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
from tests.e2e.lab.loads import load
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
    from_pod = [f"keep://{service}"] * 8 + [f"new://{service}", f"echo://{service}", f"echo://{server.address}:7777"]
    nameserver = lab.get("service", "kube-dns", "-n", "kube-system")["spec"]["clusterIP"]
    from_pod += [f"echo://{balancer}", f"dns://{nameserver}/echo.default.svc.cluster.local"]
    from_outside = [f"pages://{address_of(lab, 'ingress')}:80/name", f"new://{balancer}", f"keep://{balancer}", f"echo://{balancer}"]
    started = time.monotonic()
    with (
        places.echoing([server]),
        places.outside(lab) as outside,
        load(client, RATE * 0.9, *from_pod) as inner,
        load(outside, RATE * 0.1, *from_outside) as outer,
    ):
        surprises = asyncio.run(swap_at_random(lab, swapper_kubeconfig(lab, tmp_path)))
    print(f"{(inner['requests'] + outer['requests']) / (time.monotonic() - started):.0f} requests/s")
    for report in (inner, outer):
        print(report | {"failures": report["failures"][:: 1 + len(report["failures"]) // 40]})
    print(lab.kubectl("events", "--all-namespaces", "--types=Warning").stdout)
    assert surprises == []
    assert len(inner["failures"] + outer["failures"]) == 0
    assert [stream["error"] for report in (inner, outer) for stream in report["streams"].values()] == [""] * 4
    (queries,) = inner["datagrams"].values()
    assert queries["asked"] - queries["answered"] <= COUNT // 3, "a killed agent loses only a query that it has read"
    assert database.has_every_record()
    lab.moorings("check")
