"""The gateway's backend and parameters change in a running lab, also when its processes are killed."""

import asyncio
import socket
import time
from contextlib import closing, suppress
from http.client import HTTPConnection
from pathlib import Path

import pytest

from moorings_core.base.command_errors import SwapTimeout
from moorings_core.client.http import HttpClient
from moorings_core.kernel.namespaces import call_in
from moorings_core.swaps.requests import SwapRefused, run_swap
from moorings_labs.node import node_processes
from tests.e2e.gateway.test_lab import may_read_fragments
from tests.e2e.lab import places
from tests.support.packages import install

from . import traffic

pytestmark = [pytest.mark.lab, pytest.mark.timeout(600)]
FILE = """
cloud: {backend: metal}
lab:
  profile: default  # with fast timers, a busy machine loses its nodes while a process restarts
  nodes: [{name: server, roles: [server]}, {name: node-1, labels: {edge: a}}, {name: node-2, labels: {edge: b}}]
"""
NODES = "node-1", "node-2"
ENTRY_POINTS = "[moorings.gateway]\nskiff = skiff\n[moorings.gateway.parameters]\nskiff = skiff:DECLARATION\n"
SERVICE = "service", "ingress", "-n", "moorings-gateway"


def swap(lab, backend, progress=lambda status: None, seconds=120, **parameters):
    async def lead():
        client = HttpClient.from_kubeconfig(lab.kubeconfig)
        try:
            await run_swap(client, {"port": "gateway", "backend": backend, "parameters": parameters, "timeoutSeconds": seconds}, progress)
        finally:
            await client.close()

    print(time.strftime("%X"), backend, parameters)
    asyncio.run(lead())


def address(lab):
    return lab.wait_for("an address", lambda: lab.get(*SERVICE)["status"]["loadBalancer"].get("ingress"))[0]["ip"]


def seen_by_pod(lab, **headers):
    with closing(HTTPConnection(address(lab), timeout=traffic.SECONDS)) as connection, suppress(OSError):
        connection.request("GET", "/", headers={"host": traffic.HOST, **headers})
        response = connection.getresponse()
        return response.read().decode() if response.status == 200 else ""
    return ""


def listeners(lab, node):
    """Return the gateway's listening ports, once for each socket."""
    ports = [int(line.split()[3].rpartition(":")[2]) for line in lab.node(node, "ss", "-Hltn").splitlines()]
    return sorted(port for port in ports if 20000 <= port < 30000)


def may_controller_read(lab):
    return lab.kubectl("auth", "can-i", "list", "secrets", "--as", "moorings:addon:gateway", check=False).stdout.strip() == "yes"


@pytest.fixture
def shop(make_lab, tmp_path, monkeypatch):
    """A lab that started without a gateway, and serves an Ingress by HAProxy."""
    install(tmp_path / "site", "skiff", Path(__file__).with_name("skiff.py").read_text(), ENTRY_POINTS)
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site"))
    lab = make_lab(FILE)
    lab.apply(places.web("shop", shop="node-1"))
    lab.kubectl("expose", "pod", "shop", "--port=80", f"--target-port={traffic.PORT}")
    lab.kubectl("create", "ingress", "shop", f"--rule={traffic.HOST}/*=shop:80")
    with traffic.endpoint(*places.pods(lab, "default", "shop")):
        assert not may_controller_read(lab)
        swap(lab, "haproxy")
        lab.wait_for("the shop", lambda: seen_by_pod(lab))
        yield lab


def test_parameters_and_backends_change_under_load(shop):
    logs = [places.layout(shop).node_root(node) / "agent/gateway/access.log" for node in NODES]
    with traffic.without_failure(address(shop)):
        swap(shop, "haproxy", accessLog=False, underscoresInHeaders=True, idleSeconds=99, maxConnections=900, reloadGraceSeconds=999)
        assert "a_b: c" in seen_by_pod(shop, a_b="c")
        seen_by_pod(shop, host="unlogged.example")
        balancers = [places.node(shop, node).address for node in NODES]
        swap(shop, "haproxy", trustedProxies=[places.layout(shop).address(254)], proxyProtocolFrom=balancers, hsts="max-age=5")
        assert "x-real-ip: 192.0.2.7" in seen_by_pod(shop, **{"x-forwarded-for": "192.0.2.7"})
        assert not any("unlogged" in log.read_text() for log in logs)
        certificate = "moorings-gateway/default-certificate"
        swap(shop, "haproxy", issuer="local", channel="experimental", serviceAnnotations={"a": "b"}, defaultCertificate=certificate)
        assert shop.get(*SERVICE)["metadata"]["annotations"]["a"] == "b"
        swap(shop, "haproxy", nodePorts="21000-21009", nodePortsPerNamespace=2, address=address(shop))
        shop.wait_for("only the new ports", lambda: listeners(shop, "node-1") == [21000, 21001])
        for edge, idle in (("a", "node-2"), ("b", "node-1")):
            swap(shop, "haproxy", nodeSelector={"edge": edge})
            shop.wait_for("the node rests", lambda idle=idle: not listeners(shop, idle) and not may_read_fragments(shop, idle))
        as_node = "--as", "system:node:node-1", "--as-group", "system:nodes"
        assert "nodeSelector" in shop.kubectl("label", "--overwrite", "node", "node-1", "edge=b", *as_node, check=False).stderr
        swap(shop, "haproxy", nodeSelector=None, nodePorts=None)
        swap(shop, "skiff")
        assert "x-real-ip" not in seen_by_pod(shop)
        swap(shop, "haproxy")
        assert "x-real-ip" in seen_by_pod(shop)
    swap(shop, "none")
    shop.wait_for("nothing is left", lambda: not any(listeners(shop, node) for node in NODES) and not may_controller_read(shop))


def test_a_bad_choice_is_refused_or_rolled_back(shop):
    before = address(shop)
    node = places.node(shop, "node-2")
    with traffic.without_failure(before), call_in(node.netns, lambda: socket.create_server((node.address, 21000))):
        for backend, parameters, message in (
            ("haproxy", {"idleSeconds": 0}, "idleSeconds.*nothing was changed"),
            ("haproxy", {"nodeSelector": {"edge": "c"}}, "matches no Ready node"),
            ("haproxy", {"defaultCertificate": "default/missing"}, "does not exist"),
            ("haproxy", {"serviceAnnotations": {"a b": "c"}}, "serviceAnnotations"),
            ("haproxy", {"nodePorts": "21000-21009"}, "node-2: another program holds port 21000.*swap was rolled back"),
            ("skiff", {"fault": "everywhere"}, "404.*swap was rolled back"),
        ):
            with pytest.raises(SwapRefused, match=message):
                swap(shop, backend, **parameters)
        with pytest.raises(SwapTimeout, match=r"192\.0\.2\.1"):
            swap(shop, "haproxy", seconds=8, address="192.0.2.1")
    with pytest.raises(SwapRefused, match=r"404.*swap was rolled back"):
        swap(shop, "skiff", fault="in-service")
    shop.wait_for("the shop", lambda: seen_by_pod(shop))
    shop.wait_for("only the former data plane", lambda: listeners(shop, "node-1") == [28000, 28001])
    assert address(shop) == before
    swap(shop, "haproxy", address=places.layout(shop).address(222))
    assert address(shop).endswith(".222") and len(shop.get("services", *SERVICE[2:])["items"]) == 1


@pytest.mark.parametrize("victim", ["agent", "server"])
def test_a_kill_in_each_phase_fails_no_request(shop, victim):
    phases = ["Checking", "Preparing", "Switching", "Verifying", "Retiring"]
    nodes = NODES if victim == "agent" else ["server"]
    killed = []

    def kill(status):
        if status.get("phase") in phases and status["phase"] not in killed:
            pids = [node_processes.program_of(places.layout(shop), node, victim) for node in nodes]
            for pid in filter(None, pids):
                node_processes.send(pid)
                killed.append(status["phase"])

    with traffic.without_failure(address(shop)):
        for backend, parameters in (("skiff", {}), ("haproxy", {}), ("haproxy", {"nodePorts": "21000-21009", "accessLog": False})):
            killed.clear()
            swap(shop, backend, kill, 300, **parameters)
            print(f"{victim} killed in {killed}")
            assert len(set(killed)) >= 3, "a client that reconnects may miss a short phase, but not most"
            shop.wait_for("one data plane", lambda: all(len(listeners(shop, node)) == 2 for node in NODES))
            # The last kill may come after the swap has ended.
            shop.wait_for("the server answers", lambda: shop.kubectl("get", "--raw", "/readyz", check=False).stdout == "ok", 120)
        print(shop.kubectl("events", "--all-namespaces", "--types=Warning").stdout)
