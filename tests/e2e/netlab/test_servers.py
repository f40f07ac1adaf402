"""A lab with three servers on etcd."""

import base64
import json

import pytest

from moorings_labs.lab import find_lab
from moorings_labs.pytest_plugin import temporary_lab

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
SERVERS = ("server-1", "server-2", "server-3")
CLUSTER = """
server: {port: 7443, store: {backend: etcd}}
lab:
  profile: default
  nodes: [{prefix: server, count: 3, roles: [server]}, {count: 1}]
"""


@pytest.fixture(scope="module")
def lab(request):
    with temporary_lab(CLUSTER, request) as lab:
        yield lab


def assert_the_node_follows(lab, name):
    """The pod names its node, which spares the wait for the scheduler's election."""
    spec = {"nodeName": "node-1", "containers": [{"name": "main", "image": "moorings.dev/busybox:1", "command": ["sleep", "3600"]}]}
    pod = json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec})
    lab.wait_for("a write", lambda: lab.kubectl("apply", "--request-timeout=10s", "-f", "-", stdin=pod), 60)
    lab.wait_for("the pod runs", lambda: lab.get("pod", name)["status"]["phase"] == "Running", 60)


@pytest.mark.parametrize("server", SERVERS)
def test_any_server_may_be_lost(lab, server):
    lab.moorings("node", "poweroff", server)
    assert_the_node_follows(lab, f"without-{server}")
    lab.moorings("node", "start", server)
    assert lab.get("pod", f"without-{server}", at(lab, server))


def at(lab, server):
    return f"--server=https://{find_lab(lab.name).plan(server).address}:7443"


def test_servers_read_each_others_secrets_and_tokens(lab):
    lab.kubectl("create", "secret", "generic", "shared", "--from-literal=word=tide", at(lab, "server-2"))
    token = lab.kubectl("create", "token", "default", at(lab, "server-2")).stdout.strip()
    review = json.dumps({"apiVersion": "authentication.k8s.io/v1", "kind": "TokenReview", "spec": {"token": token}})
    for server in ("server-1", "server-3"):
        assert base64.b64decode(lab.get("secret", "shared", at(lab, server))["data"]["word"]) == b"tide"
        assert lab.kubectl("create", "-f", "-", "-o", "jsonpath={.status.authenticated}", at(lab, server), stdin=review).stdout == "true"


@pytest.mark.parametrize("server", SERVERS)
def test_clients_leave_a_server_that_is_cut_off_from_the_others(lab, server):
    second, third = set(SERVERS) - {server}
    with lab.fault("partition", server, peer=second), lab.fault("partition", server, peer=third):
        assert_the_node_follows(lab, f"apart-{server}")
    lab.wait_for("it is back", lambda: lab.get("pod", f"apart-{server}", at(lab, server)), 60)


def test_two_servers_bring_the_lab_back_without_the_first(lab):
    for node in (*SERVERS, "node-1"):
        lab.moorings("node", "poweroff", node)
    lab.moorings("node", "start", "server-3")
    assert "most servers" in lab.moorings("node", "start", "node-1", check=False).stderr
    lab.moorings("node", "start", "server-2")
    lab.moorings("node", "start", "node-1")
    lab.moorings("node", "add", "late")
    lab.kubectl("create", "deployment", "web", "--image=moorings.dev/busybox:1", "--", "sleep", "3600")
    lab.kubectl("rollout", "status", "deployment/web", "--timeout=80s")
