"""`moorings flows` through upstream's API server, with the chart's certificate, APIService and rights. The test plays the kubelets."""

import base64
import json
import socket
import ssl
import subprocess
import sys
from contextlib import ExitStack, closing, suppress
from http.client import HTTPSConnection
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parents[2] / "netns/cni"))

from cni_support import Fabric, until

import moorings_testing
from moorings_cni.flows.aggregated_api import API_PORT, GROUP_PATH, NODE_PORT
from moorings_core.base.pki.authority import Authority
from moorings_core.kernel.namespaces import call_in
from tests.differential import peers
from tests.upstream.control_plane.programs import token_kubeconfig

from .images import render

pytestmark = [pytest.mark.netns, pytest.mark.oracle]
VALUES = {"network": {"podCIDRs": ["10.64.0.0/16"]}, "cni": {"flows": True}}
KINDS = ("ServiceAccount", "ClusterRole", "ClusterRoleBinding", "Role", "RoleBinding", "Service", "APIService")
RBAC = "rbac.authorization.k8s.io"


class World:
    def __init__(self, directory, stack):
        self.directory = directory
        self.stack = stack
        self.nodes = stack.enter_context(closing(Fabric(directory, start=False))).nodes
        self.front_proxy = Authority.create("front-proxy")
        (directory / "front-proxy-ca.crt").write_bytes(self.front_proxy.cert_pem)
        certificate, key = self.front_proxy.issue("front-proxy-client").write(directory, "front-proxy")
        flags = [
            f"--requestheader-client-ca-file={directory}/front-proxy-ca.crt",
            "--requestheader-allowed-names=front-proxy-client",
            "--requestheader-username-headers=X-Remote-User",
            f"--proxy-client-cert-file={certificate}",
            f"--proxy-client-key-file={key}",
            "--enable-aggregator-routing",
        ]
        self.peer = call_in(self.nodes[0].path, lambda: peers.upstream(directory / "peer", bind="0.0.0.0", more=flags))
        stack.callback(self.peer.close)

    def ask(self, method, path, body=None, **headers):
        return call_in(self.nodes[0].path, lambda: self.peer.ask(peers.Request(method, path, body, headers)))

    def create(self, api_version, kind, **fields):
        namespace = fields["metadata"].get("namespace")
        plural = kind.lower().replace("policy", "policie") + "s"
        path = f"/{'apis' if '/' in api_version else 'api'}/{api_version}/{f'namespaces/{namespace}/' if namespace else ''}{plural}"
        answer = self.ask("POST", path, {"apiVersion": api_version, "kind": kind, **fields})
        assert answer.code == 201, answer.body

    def kubeconfig(self, name, token):
        return str(token_kubeconfig(self.directory / name, f"https://{self.nodes[0].address}:{self.peer.port}", token))

    def start(self, node, name, *words):
        log = self.directory / f"{name}.log"
        with log.open("w") as output:
            command = ["nsenter", f"--net={node.path}", sys.executable, "-m", "moorings_core.cli", *map(str, words)]
            process = self.stack.enter_context(subprocess.Popen(command, stdout=output, stderr=output))
        self.stack.callback(lambda: print(log.read_text()))
        self.stack.callback(process.terminate)
        return process, log

    def install(self):
        documents = render(VALUES)
        for document in documents:
            if document["kind"] in KINDS:
                self.create(document.pop("apiVersion"), **document)
        secret = next(
            document for document in documents if (document["kind"], document["metadata"]["name"]) == ("Secret", "moorings-flows")
        )
        for name, data in secret["data"].items():
            (self.directory / name).write_bytes(base64.b64decode(data))
        namespace = secret["metadata"]["namespace"]
        token = self.ask("POST", f"/api/v1/namespaces/{namespace}/serviceaccounts/moorings-cni/token", {"spec": {}}).body["status"]["token"]
        for node in self.nodes:
            status = {"addresses": [{"type": "InternalIP", "address": node.address}], "conditions": [{"type": "Ready", "status": "True"}]}
            self.create("v1", "Node", metadata={"name": node.name}, spec={"podCIDRs": node.cidrs, "podCIDR": node.cidrs[0]}, status=status)
            places = ["--root", node.root, "--run", node.run_dir, "--bin-dir", node.root / "cni/bin", "--conf-dir", node.conflist.parent]
            identity = ["--kubeconfig", self.kubeconfig(node.name, token), "--node-name", node.name, "--inside", "10.64.0.0/16"]
            self.start(node, node.name, "cni", "serve", *places, *identity, "--flow-certificates", self.directory)
        for node in self.nodes:
            until(node.serves, 200, f"{node.name} serves")
        metadata = {"name": "flows", "namespace": namespace, "labels": {"kubernetes.io/service-name": "moorings-flows"}}
        endpoints = [{"addresses": [self.nodes[0].address], "conditions": {"ready": True}}]
        ports = [{"name": "https", "port": API_PORT}]
        self.create("discovery.k8s.io/v1", "EndpointSlice", metadata=metadata, addressType="IPv4", endpoints=endpoints, ports=ports)
        until(lambda: self.ask("GET", GROUP_PATH).code == 200, 120, "the aggregated API")

    def pod(self, node, namespace, name):
        self.create("v1", "Pod", **{key: moorings_testing.pod(name, namespace, node=node.name)[key] for key in ("metadata", "spec")})
        pod = node.pod().add(env={"CNI_ARGS": f"K8S_POD_NAMESPACE={namespace};K8S_POD_NAME={name}"})
        status = {"status": {"phase": "Running", "podIP": pod.ip, "podIPs": [{"ip": pod.ip}]}}
        self.ask("PATCH", f"/api/v1/namespaces/{namespace}/pods/{name}/status", status, **{"Content-Type": "application/merge-patch+json"})
        return pod

    def status_without_api_server(self, port, path, certificate):
        """Return the status of a direct request to a node, None if TLS refuses it."""
        context = ssl.create_default_context(cafile=self.directory / "ca.crt")
        context.check_hostname = False
        if certificate:
            context.load_cert_chain(*certificate.write(self.directory, "visitor"))

        def ask():
            refusal = suppress(ssl.SSLError, ConnectionError)
            with closing(HTTPSConnection(self.nodes[1].address, port, context=context, timeout=30)) as connection, refusal:
                connection.request("GET", path)
                return connection.getresponse().status

        return call_in(self.nodes[0].path, ask)


@pytest.fixture
def world(tmp_path):
    with ExitStack() as stack:
        yield World(tmp_path, stack)


def send(source, target):
    def work():
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
            sock.sendto(b"x", (target.ip, 53))

    source.run(work)


@pytest.mark.timeout(600)
def test_a_user_of_one_namespace_gets_its_flows_from_all_nodes_and_only_through_the_api_server(world):
    one, two = world.nodes
    world.install()
    for namespace in ("shop", "bank"):
        world.create("v1", "Namespace", metadata={"name": namespace})
        world.create("v1", "ServiceAccount", metadata={"name": "default", "namespace": namespace})
    world.create("networking.k8s.io/v1", "NetworkPolicy", metadata={"name": "closed", "namespace": "shop"}, spec={"podSelector": {}})
    role = {"apiGroup": RBAC, "kind": "ClusterRole", "name": "moorings:flow-viewer"}
    subjects = [{"apiGroup": RBAC, "kind": "User", "name": "dora"}]
    world.create(f"{RBAC}/v1", "RoleBinding", metadata={"name": "dora", "namespace": "shop"}, roleRef=role, subjects=subjects)
    front, till = world.pod(one, "shop", "front"), world.pod(two, "shop", "till")
    teller, vault = world.pod(one, "bank", "teller"), world.pod(two, "bank", "vault")
    process, log = world.start(one, "flows", "flows", "--kubeconfig", world.kubeconfig("dora", "dora"), "-n", "shop", "-ojson", "--count=2")
    until(lambda: "watching 2 nodes" in log.read_text() or process.poll() is not None, 120, "the watch")
    send(teller, vault)
    send(front, till)
    assert process.wait(60) == 0
    flows = [json.loads(line) for line in log.read_text().splitlines()[1:]]
    assert sorted(
        (flow["node"], flow["verdict"], flow["source"]["pod"], flow["destination"]["pod"], flow["policies"]) for flow in flows
    ) == [
        (one.name, "allowed", "front", "till", []),
        (two.name, "dropped", "front", "till", ["shop/closed"]),
    ]
    for path in ("flows", "namespaces/bank/flows"):
        assert world.ask("GET", f"{GROUP_PATH}/{path}?watch=true", Authorization="Bearer dora").code == 403
    proxy = world.front_proxy.issue("front-proxy-client")
    assert world.status_without_api_server(API_PORT, GROUP_PATH, proxy) == 200
    assert world.status_without_api_server(API_PORT, GROUP_PATH, world.front_proxy.issue("dora")) == 401
    assert world.status_without_api_server(API_PORT, GROUP_PATH, None) is None
    assert world.status_without_api_server(NODE_PORT, "/flows", None) is None
    assert world.status_without_api_server(NODE_PORT, "/flows", proxy) is None
