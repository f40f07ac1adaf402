"""`moorings cni serve` and `moorings proxy` as processes beside upstream's kubelet, without the chart."""

import json
import os
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack
from ipaddress import ip_address, ip_network
from pathlib import Path

import pytest

from moorings_labs import layout
from moorings_labs.node import node_namespaces
from moorings_testing import builders
from tests.support import upstream_versions

from .upstream_cluster import CLIENT, HOSTS, PODS, SERVER, SERVICES, cluster_file

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]
BUSYBOX = "moorings.dev/busybox:1"
ECHO = {
    "command": ["sh", "-c", "touch /ready; exec nc -ll -p 8080 -e sh -c 'hostname; cat'"],
    "readinessProbe": {"exec": {"command": ["test", "-e", "/ready"]}, "periodSeconds": 1, "failureThreshold": 1},
}


def command(lab, host, *words):
    inside = node_namespaces.enter(layout.find(lab.name), host)
    return [*inside, sys.executable, "-m", "moorings_core.cli", *words, f"--kubeconfig={lab.kubeconfig}"]


@pytest.fixture
def standalone(make_lab, lab_kubernetes, tmp_path):
    """Yield the lab, and the proxy's process of each host."""
    (tmp_path / "dns.yaml").write_text(f"services: {{CIDRs: [{SERVICES}]}}")
    lab = make_lab(cluster_file(lab_kubernetes or upstream_versions.NEWEST, tmp_path))
    proxies = {}
    with ExitStack() as stack:
        for host in HOSTS:
            stack.enter_context(subprocess.Popen(command(lab, host, "cni", "serve", f"--inside={PODS}")))
            proxy = command(lab, host, "proxy", f"--cluster-cidr={PODS}", f"--dns-config={tmp_path}/dns.yaml")
            proxies[host] = stack.enter_context(subprocess.Popen(proxy))
        stack.callback(lab.moorings, "down")  # first, which ends them
        lab.kubectl("wait", "nodes", "--all", "--for=condition=Ready", "--timeout=120s", timeout=140)
        yield lab, proxies


def start_pod(lab, name, node, **labels):
    lab.apply(json.dumps(builders.pod(name, labels=labels, node=node, image=BUSYBOX, container=ECHO, terminationGracePeriodSeconds=0)))
    lab.wait_ready(name)


def answers(lab, source, address, port):
    """Return the pods that answer, or else how a connection fails."""
    found = set()
    with lab.inside(source):
        for _ in range(30):
            try:
                with socket.create_connection((address, port), timeout=1) as connection:
                    found.add(connection.recv(100).decode().strip())
            except ConnectionRefusedError:
                return {"refused"}
            except OSError:
                return {"silent"}
    return found


def test_they_pass_the_check(standalone):
    lab, _ = standalone
    lab.moorings("check", "--settle=60", *(f"--only={name}" for name in ("pods", "service", "nodeport", "dns", "policy")), timeout=600)


def test_pods_get_addresses_from_upstreams_ranges_and_follow_policies(standalone):
    lab, _ = standalone
    for name, host in zip(("one", "two"), HOSTS, strict=True):
        start_pod(lab, name, host, app=name)
        assert ip_address(lab.pod_ip(name)) in ip_network(lab.get("node", host)["spec"]["podCIDR"])
    one = lab.pod_ip("one")
    two = lab.pod_ip("two")
    lab.wait_for("a connection", lambda: answers(lab, "one", two, 8080) == {"two"})
    closed = {"podSelector": {"matchLabels": {"app": "two"}}, "policyTypes": ["Ingress"]}
    lab.apply(json.dumps({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "closed"}, "spec": closed}))
    lab.wait_for("the policy", lambda: answers(lab, "one", two, 8080) == {"silent"})
    assert answers(lab, "two", one, 8080) == {"one"}
    lab.delete("networkpolicy", "closed")
    lab.wait_for("its end", lambda: answers(lab, "one", two, 8080) == {"two"})


def test_traffic_follows_what_upstreams_controllers_make_of_pods_and_services(standalone):
    lab, proxies = standalone
    start_pod(lab, "client-pod", "host-1")
    lab.kubectl("create", "service", "nodeport", "web", "--tcp=80:8080")
    service = lab.get("service", "web")["spec"]

    def wait_for(*expected):
        lab.wait_for(f"answers of {expected}", lambda: answers(lab, "client-pod", service["clusterIP"], 80) == set(expected))

    wait_for("refused")
    for name, host in zip(("one", "two"), HOSTS, strict=True):
        start_pod(lab, name, host, app="web")
    wait_for("one", "two")
    assert answers(lab, CLIENT, SERVER, service["ports"][0]["nodePort"]) == {"one", "two"}
    lab.exec("one", "rm", "/ready")
    wait_for("two")
    with lab.inside("client-pod"):
        established = socket.create_connection((service["clusterIP"], 80), timeout=5)
    with established:
        assert established.recv(100) == b"two\n"
        lab.kubectl("label", "pod", "two", "app-")
        wait_for("refused")
        established.sendall(b"still")
        assert established.recv(100) == b"still"
    lab.delete("service", "web")
    wait_for("silent")

    assert "moorings_proxy" in lab.node("host-1", "nft", "list", "tables")
    entering = proxies["host-1"]
    os.kill(int(Path(f"/proc/{entering.pid}/task/{entering.pid}/children").read_text()), signal.SIGTERM)  # nsenter passes on no signal
    entering.wait(20)
    subprocess.run(command(lab, "host-1", "proxy", "--cleanup"), check=True, timeout=60)
    assert "moorings_proxy" not in lab.node("host-1", "nft", "list", "tables")
