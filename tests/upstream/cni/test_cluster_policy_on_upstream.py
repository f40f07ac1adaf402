"""ClusterNetworkPolicy in the standalone CNI under upstream's API server, with the documented rights and the published CRD."""

import contextlib
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

sys.path.insert(0, str(Path(__file__).parents[2] / "netns/cni"))

from cni_support import Fabric, Node, Pod, until

import moorings_testing
from moorings_core.kernel.namespaces import call_in
from tests.conformance_policy.__main__ import CRD
from tests.differential import peers
from tests.support.policy_objects import ALL, cluster_policy, rule
from tests.support.traffic import Echo, ask_udp
from tests.upstream.control_plane.programs import token_kubeconfig

pytestmark = [pytest.mark.netns, pytest.mark.oracle]
CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
POLICIES = "/apis/policy.networking.k8s.io/v1beta1/clusternetworkpolicies"
RBAC = "/apis/rbac.authorization.k8s.io/v1"
READ = ["get", "list", "watch"]
EARLIER_RIGHTS = [
    {"apiGroups": [""], "resources": ["nodes"], "verbs": [*READ, "patch"]},
    {"apiGroups": ["", "networking.k8s.io"], "resources": ["pods", "namespaces", "networkpolicies"], "verbs": READ},
    {"apiGroups": ["", "coordination.k8s.io"], "resources": ["configmaps", "leases"], "verbs": ["list", "watch"]},
    {"apiGroups": [""], "resources": ["events"], "verbs": ["create", "patch"]},
]
NEW_RIGHT = {"apiGroups": ["policy.networking.k8s.io"], "resources": ["clusternetworkpolicies"], "verbs": ["list", "watch"]}


class WithoutControllers:
    """One node, whose CNI has the token of a service account."""

    def __init__(self, directory, stack):
        self.fabric = stack.enter_context(contextlib.closing(Fabric(directory, nodes=1, start=False)))
        self.server = self.fabric.nodes[0]
        self.peer = call_in(self.server.path, lambda: peers.upstream(directory / "peer", bind="0.0.0.0"))
        stack.callback(self.peer.close)
        self.join(self.server)
        spec = {"podCIDR": self.server.cidrs[0], "podCIDRs": self.server.cidrs}
        self.ask("PATCH", f"/api/v1/nodes/{self.server.name}", {"spec": spec}, **{"Content-Type": "application/merge-patch+json"})
        self.ask("POST", "/api/v1/namespaces", {"metadata": {"name": "ns"}})
        self.ask("POST", "/api/v1/namespaces/ns/serviceaccounts", {"metadata": {"name": "default"}})
        token = self.ask("POST", "/api/v1/namespaces/ns/serviceaccounts/default/token", {"spec": {}})["status"]["token"]
        self.kubeconfig = token_kubeconfig(directory / "kubeconfig", f"https://{self.server.address}:{self.peer.port}", token)

    def ask(self, method: str, path: str, body: Any = None, **headers: str) -> Any:
        """Ask the API server as administrator."""
        found = call_in(self.server.path, lambda: self.peer.ask(peers.Request(method, path, body, headers)))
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

    def grant(self, name, rules):
        self.ask("POST", f"{RBAC}/clusterroles", {"metadata": {"name": name}, "rules": rules})
        role = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": name}
        account = {"kind": "ServiceAccount", "namespace": "ns", "name": "default"}
        self.ask("POST", f"{RBAC}/clusterrolebindings", {"metadata": {"name": name}, "roleRef": role, "subjects": [account]})

    def deny_all(self):
        """Install the CRD, and a policy."""
        self.ask("POST", CRDS, yaml.safe_load(CRD.read_text()))
        until(lambda: call_in(self.server.path, lambda: self.peer.ask(peers.Request("GET", POLICIES))).code == 200, what="the CRD")
        self.ask("POST", POLICIES, cluster_policy("deny", "Admin", 1, ALL, {"ingress": [rule("Deny", "from", ALL)]}))


def reaches(one: Pod, other: Pod) -> bool:
    with contextlib.suppress(OSError):
        return ask_udp(one.path, other.ip, timeout=0.3) == one.ip
    return False


@pytest.mark.timeout(600)
def test_the_crd_and_the_right_may_come_late_and_the_crd_may_go(tmp_path):
    log = tmp_path / "cni.log"
    with contextlib.ExitStack() as stack:
        world = WithoutControllers(tmp_path, stack)
        world.grant("earlier", EARLIER_RIGHTS)
        stack.enter_context(world.serving(world.server, log))
        client, server = world.pod(world.server), world.pod(world.server)
        stack.callback(Echo(server.path).close)
        until(lambda: reaches(client, server), what="without the CRD no right is needed")
        world.deny_all()
        until(lambda: "reading ClusterNetworkPolicies is forbidden" in log.read_text(), what="the missing right is named")
        world.grant("new", [NEW_RIGHT])
        until(lambda: "moorings_policy" in world.server.sh("nft", "list", "tables") and not reaches(client, server), what="the Deny")
        assert not reaches(world.pod(world.server), server)
        world.ask("DELETE", f"{CRDS}/clusternetworkpolicies.policy.networking.k8s.io")
        until(lambda: reaches(client, server), what="the policy goes with its CRD")
        assert reaches(world.pod(world.server), server)
