"""Connections that a client on the machine keeps, over a drained node and over the end of a pod."""

import socket
from http.client import HTTPConnection

import pytest

from moorings_labs import layout

from .test_lab import FILE

pytestmark = pytest.mark.lab
ECHO = """
apiVersion: v1
kind: Pod
metadata: {name: echo, labels: {app: echo}}
spec:
  containers:
  - {name: main, image: "moorings.dev/busybox:1", command: [sh, -c, "trap exit TERM; nc -ll -p 80 -e cat & wait"]}
---
apiVersion: v1
kind: Service
metadata: {name: echo}
spec: {type: LoadBalancer, selector: {app: echo}, ports: [{port: 80}]}
"""


def address(lab, *service):
    return lab.wait_for("an address", lambda: lab.get("service", *service)["status"]["loadBalancer"].get("ingress"))[0]["ip"]


def attempt(action):
    try:
        return action()
    except OSError:
        return None


def ask(connection, path):
    """Return whether the gateway ends the connection. Its own 404 will do as an answer."""
    connection.request("GET", path)
    with connection.getresponse() as answer:
        assert answer.read() == b"404 Not Found\n"
        return answer.will_close


def node_that_got(lab, path):
    logs = {node: layout.find(lab.name).node_root(node) / "agent/gateway/access.log" for node in ("node-1", "node-2")}
    return lab.wait_for("the request's log", lambda: next((n for n, log in logs.items() if log.exists() and path in log.read_text()), None))


def echoing(ip):
    connection = socket.create_connection((ip, 80), timeout=2)
    connection.sendall(b"x")
    assert connection.recv(1) == b"x"
    return connection


@pytest.mark.timeout(180)
def test_kept_connections_end_without_a_reset(make_lab):
    lab = make_lab(FILE)
    lab.apply(ECHO)
    lab.wait_ready("echo")
    ip = address(lab, "echo")
    with lab.wait_for("the echo", lambda: attempt(lambda: echoing(ip))) as plain:
        lab.delete("pod", "echo")
        assert plain.recv(1) == b"", "through a plain Service the client learns of the end by the pod's FIN"

    slices = ("endpointslices", "-n", "moorings-gateway")
    lab.wait_for("both nodes serve", lambda: len({e["nodeName"] for each in lab.get(*slices)["items"] for e in each["endpoints"]}) == 2)
    kept = HTTPConnection(address(lab, "ingress", "-n", "moorings-gateway"), timeout=5)
    lab.wait_for("the gateway", lambda: attempt(lambda: kept.connect() or True))
    assert not ask(kept, "/first")
    drained = node_that_got(lab, "/first")
    lab.kubectl("drain", drained, "--ignore-daemonsets")
    lab.wait_for("Connection: close", lambda: ask(kept, "/meanwhile"))
    assert not ask(kept, "/second") and node_that_got(lab, "/second") != drained
    kept.close()
