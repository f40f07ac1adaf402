"""`moorings cni serve --kubeconfig` under upstream's own API server and controllers: ranges, other nodes and policies come from there."""

from __future__ import annotations

import contextlib
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

sys.path.insert(0, str(Path(__file__).parents[2] / "netns/cni"))

from cni_support import Fabric, Node, Pod, until

import moorings_testing
from moorings_core.base.pki.authority import Authority
from moorings_core.kernel.namespaces import call_in
from tests.differential import peers
from tests.differential.peers import Request
from tests.support.traffic import Echo, ask_tcp, ask_udp
from tests.upstream.control_plane.programs import PROGRAMS, UPSTREAM, ControlPlane, Keys, token_kubeconfig

pytestmark = [pytest.mark.netns, pytest.mark.oracle]


class World:
    """Two nodes on a switch; upstream's servers are on the first."""

    def __init__(self, directory: Path, stack: contextlib.ExitStack) -> None:
        self.fabric = Fabric(directory, start=False)
        stack.callback(self.fabric.close)
        self.server = self.fabric.nodes[0]
        self.peer = call_in(self.server.path, lambda: peers.upstream(directory / "peer", bind="0.0.0.0"))
        stack.callback(self.peer.close)
        self.kubeconfig = token_kubeconfig(directory / "kubeconfig", f"https://{self.server.address}:{self.peer.port}", peers.TOKEN)
        (directory / "ca.crt").write_bytes(Authority.create("upstream").cert_pem)
        keys = Keys(dict.fromkeys(PROGRAMS, self.kubeconfig), self.peer.directory / "sa.key", directory / "ca.crt")
        plane = ControlPlane(directory, keys, "10.64.0.0/16")
        call_in(self.server.path, plane.start)
        stack.callback(plane.close)

    def ask(self, method: str, path: str, body: Any = None, **headers: str) -> Any:
        """Ask the API server as administrator."""
        found = call_in(self.server.path, lambda: self.peer.ask(Request(method, path, body, headers)))
        assert found.code in (200, 201), found.body
        return found.body

    def say(self, path: str, status: dict[str, Any]) -> None:
        """Say what a kubelet would say."""
        self.ask("PATCH", f"{path}/status", {"status": status}, **{"Content-Type": "application/merge-patch+json"})

    def join(self, node: Node) -> None:
        """Make the Node, and be its kubelet."""
        self.ask("POST", "/api/v1/nodes", {"metadata": {"name": node.name}})
        ready = {"addresses": [{"type": "InternalIP", "address": node.address}], "conditions": [{"type": "Ready", "status": "True"}]}
        self.say(f"/api/v1/nodes/{node.name}", ready)

    @contextlib.contextmanager
    def serving(self, node: Node, log: Path) -> Iterator[None]:
        """Run the pod network of a node, alone."""
        where = {"--root": node.root, "--run": node.run_dir, "--bin-dir": node.root / "cni/bin", "--conf-dir": node.conflist.parent}
        options = [str(word) for pair in where.items() for word in pair]
        command = [sys.executable, "-m", "moorings_core.cli", "cni", "serve", "--kubeconfig", str(self.kubeconfig)]
        command += ["--node-name", node.name, "--node-ip", node.address, "--inside", "10.64.0.0/16", *options]
        with log.open("wb") as out:
            process = subprocess.Popen(["nsenter", f"--net={node.path}", *command], stdout=out, stderr=out)
        try:
            until(lambda: node.serves() or process.poll() is not None, 60, f"{node.name} serves")
            assert process.poll() is None, log.read_text()
            yield
        finally:
            process.terminate()
            process.wait(20)

    def pod(self, node: Node) -> Pod:
        """Wire a pod, and make its object."""
        pod = node.pod()
        self.ask("POST", "/api/v1/namespaces/ns/pods", moorings_testing.pod(pod.id, "ns", labels={"node": node.name}, node=node.name))
        pod.add()
        self.say(f"/api/v1/namespaces/ns/pods/{pod.id}", {"phase": "Running", "podIP": pod.ip, "podIPs": [{"ip": pod.ip}]})
        return pod


@pytest.fixture
def world(tmp_path: Path) -> Iterator[World]:
    missing = [name for name in (*PROGRAMS, "kube-apiserver", "etcd") if not (UPSTREAM / name).exists()]
    if missing:
        pytest.fail(f"not built: {', '.join(missing)}; `scripts/upstream.sh {' '.join(missing)}` builds them")
    with contextlib.ExitStack() as stack:
        yield World(tmp_path, stack)


def reaches(one: Pod, other: Pod) -> bool:
    with contextlib.suppress(OSError):
        return ask_udp(one.path, other.ip, timeout=0.3) == one.ip
    return False


@pytest.mark.timeout(240)
def test_pods_of_two_nodes_reach_each_other_as_upstreams_objects_say(world: World, tmp_path: Path) -> None:
    one, two = world.fabric.nodes
    for node in (one, two):
        world.join(node)
    world.ask("POST", "/api/v1/namespaces", {"metadata": {"name": "ns"}})
    until(lambda: world.ask("GET", "/api/v1/namespaces/ns/serviceaccounts")["items"], 60, "the default account")
    with world.serving(one, tmp_path / "one.log"), world.serving(two, tmp_path / "two.log"):
        a, b = world.pod(one), world.pod(two)
        ranges = [world.ask("GET", f"/api/v1/nodes/{node.name}")["spec"]["podCIDR"] for node in (one, two)]
        assert [pod.ip.rpartition(".")[0] for pod in (a, b)] == [cidr.rpartition(".")[0] for cidr in ranges], "as their controller gave"
        servers = [Echo(pod.path) for pod in (a, b)]
        try:
            until(lambda: reaches(a, b) and reaches(b, a), what="both ways")
            assert ask_tcp(a.path, b.ip, size=1 << 20) == a.ip
            policies = "/apis/networking.k8s.io/v1/namespaces/ns/networkpolicies"
            closed = {"podSelector": {"matchLabels": {"node": two.name}}, "policyTypes": ["Ingress"]}
            world.ask("POST", policies, {"metadata": {"name": "closed"}, "spec": closed})
            until(lambda: not reaches(a, b), what="nobody may reach the second")
            assert reaches(b, a), "which may reach others"
            world.ask("DELETE", f"{policies}/closed")
            until(lambda: reaches(a, b), what="everybody may again")
        finally:
            for server in servers:
                server.close()
