"""Upstream's cloud-controller-manager with its provider of Compute Engine: what works against Google has to work against the double."""

from __future__ import annotations

import pytest

from moorings_labs.clouds.gce import OWNER, GceDouble
from tests.differential import peers
from tests.differential.peers import Request
from tests.support.token_kubeconfig import KUBECONFIG

from .gce_programs import Program, cloud_config

pytestmark = [pytest.mark.clouds, pytest.mark.timeout(300)]
NODES = {"node-1": "europe-west4-a", "node-2": "europe-west4-b"}
UNINITIALIZED = {"key": "node.cloudprovider.kubernetes.io/uninitialized", "value": "true", "effect": "NoSchedule"}
LOAD_BALANCER = ("forwardingRules", "targetPools", "backendServices", "firewalls", "httpHealthChecks", "healthChecks", "addresses")
FLAGS = (
    "--cloud-provider=gce", "--leader-elect=false", "--cluster-name=test", "--cluster-cidr=10.64.0.0/16", "--allocate-node-cidrs=true",
    "--configure-cloud-routes=true", "--bind-address=127.0.0.1", "--secure-port=0", "--route-reconciliation-period=1s",
    "--node-monitor-period=1s",
)  # fmt: skip


@pytest.fixture(scope="module")
def double():
    with GceDouble(caller=OWNER, check_answers=True) as running:
        for name, zone in NODES.items():
            running.add_instance(name, zone, tags={"items": ["node"]})
        yield running


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    peer = peers.moorings(tmp_path_factory.mktemp("api") / "peer")
    for index, name in enumerate(NODES):
        spec = {"podCIDR": f"10.64.{index}.0/24", "podCIDRs": [f"10.64.{index}.0/24"], "taints": [UNINITIALIZED]}
        make(peer, "/api/v1/nodes", {"metadata": {"name": name}, "spec": spec})
        set_ready(peer, name, "True")
    yield peer
    peer.close()


@pytest.fixture(scope="module")
def controllers(double, server, tmp_path_factory):
    directory = tmp_path_factory.mktemp("controllers")
    file = directory / "kubeconfig"
    file.write_text(KUBECONFIG % (server.port, peers.TOKEN))
    own = (f"--kubeconfig={file}", f"--cloud-config={cloud_config(directory, double)}")
    program = Program("gce-controller-manager", directory, double, *FLAGS, *own)
    yield program
    program.close()


def make(server, path, resource):
    answer = server.ask(Request("POST", path, resource))
    assert answer.code == 201, answer


def get(server, path):
    answer = server.ask(Request("GET", path))
    return answer.body if answer.code == 200 else None


def set_ready(server, name, status):
    conditions = {"status": {"conditions": [{"type": "Ready", "status": status, "reason": "Test", "message": "test"}]}}
    headers = {"Content-Type": "application/merge-patch+json"}
    assert server.ask(Request("PATCH", f"/api/v1/nodes/{name}/status", conditions, headers)).code == 200


def test_nodes_are_known_and_have_routes(double, server, controllers):
    def initialized(name):
        node = get(server, f"/api/v1/nodes/{name}")
        taints = [taint["key"] for taint in node["spec"].get("taints", ())]
        return node if UNINITIALIZED["key"] not in taints and "addresses" in node["status"] else None

    for name, zone in NODES.items():
        node = controllers.until(f"{name} is initialized", lambda name=name: initialized(name))
        assert node["spec"]["providerID"] == f"gce://test-project/{zone}/{name}"
        assert node["metadata"]["labels"]["topology.kubernetes.io/zone"] == zone
        assert node["metadata"]["labels"]["node.kubernetes.io/instance-type"] == "n2-standard-2"
        port = double.get(f"zones/{zone}/instances/{name}")["networkInterfaces"][0]
        addresses = {address["type"]: address["address"] for address in node["status"]["addresses"]}
        assert (addresses["InternalIP"], addresses["ExternalIP"]) == (port["networkIP"], port["accessConfigs"][0]["natIP"])
    ranges = {"10.64.0.0/24", "10.64.1.0/24"}
    controllers.until("there are routes", lambda: {route["destRange"] for route in double.list("routes")} == ranges)


@pytest.mark.parametrize(("kind", "scheme"), [("External", "EXTERNAL"), ("Internal", "INTERNAL")])
def test_load_balancer_made_and_deleted(double, server, controllers, kind, scheme):
    path = "/api/v1/namespaces/default/services"
    annotations = {"networking.gke.io/load-balancer-type": kind} if kind == "Internal" else {}
    spec = {"type": "LoadBalancer", "selector": {"app": "web"}, "ports": [{"port": 80}]}
    make(server, path, {"metadata": {"name": kind.lower(), "annotations": annotations}, "spec": spec})
    path = f"{path}/{kind.lower()}"
    ingress = controllers.until("it has an address", lambda: get(server, path)["status"]["loadBalancer"].get("ingress"))
    (rule,) = double.list("forwardingRules")
    assert (rule["loadBalancingScheme"], rule["IPAddress"]) == (scheme, ingress[0]["ip"])
    assert server.ask(Request("DELETE", path)).code == 200
    controllers.until("it is gone", lambda: get(server, path) is None)
    assert [item["selfLink"] for name in LOAD_BALANCER for item in double.list(name)] == []


def test_node_of_a_deleted_machine_goes(double, server, controllers):
    double.remove(f"zones/{NODES['node-2']}/instances/node-2")
    set_ready(server, "node-2", "Unknown")
    controllers.until("the node is gone", lambda: get(server, "/api/v1/nodes/node-2") is None)
    controllers.until("its route is gone", lambda: [route["destRange"] for route in double.list("routes")] == ["10.64.0.0/24"])


def test_nothing_was_refused(double, controllers):
    """What Google's own provider sends is right by definition. 404 answers its questions whether something exists."""
    assert {(call.method, call.status) for call in double.calls if call.status not in (200, 404)} == set()
    assert all(call.http_method in ("GET", "DELETE") for call in double.calls if call.status == 404)
