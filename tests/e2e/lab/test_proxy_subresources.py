"""The API server reaches pods and services for its users, though it has no route to them: through their node's agent."""

import socket
import struct
from urllib.parse import urlsplit

import pytest

from moorings_core.base.http import websocket
from moorings_core.client.kubeconfig import load, tls_context
from tests.support.pods import lab_pod

from .pods_support import room

pytestmark = pytest.mark.lab


def pod(name: str, port: int = 8080, **spec) -> dict:
    script = 'mkdir -p /www/cgi-bin; echo "it is $(hostname)" >/www/index.html; echo spaces >"/www/with space.txt"; httpd -f -p %d -h /www'
    probe = {"httpGet": {"path": "/", "port": port}, "periodSeconds": 1}
    main = {"command": ["sh", "-c", script % port], "ports": [{"containerPort": port, "name": "web"}], "readinessProbe": probe}
    return lab_pod(name, labels={"app": name}, container=main, **spec)


@pytest.fixture(scope="module")
def place(lab):
    service = {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "web"},
        "spec": {"selector": {"app": "one"}, "ports": [{"name": "http", "port": 80, "targetPort": "web"}]},
    }
    empty = {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "empty"},
        "spec": {"ports": [{"port": 80}], "selector": {"a": "b"}},
    }
    with room(lab) as made:
        made.apply(pod("one"), pod("two"), pod("host", 18080, hostNetwork=True), service, empty)
        made.ready("one", "two", "host")
        yield made.namespace


def raw(lab, path: str, check: bool = True) -> str:
    done = lab.kubectl("get", "--raw", path, check=check)
    return done.stdout if done.returncode == 0 else done.stderr


@pytest.mark.parametrize(
    "name", ["pods/one", "pods/one:8080", "pods/http:one:8080", "services/web", "services/web:80", "services/http:web:http"]
)
def test_pods_and_services_answer_through_the_api(lab, place, name):
    def answers() -> bool:
        return raw(lab, f"/api/v1/namespaces/{place}/{name}/proxy/index.html", check=False) == "it is one\n"

    if "services" in name:
        lab.wait_for("the service's endpoint", answers)
    assert raw(lab, f"/api/v1/namespaces/{place}/{name}/proxy/") == "it is one\n"


def test_paths_arrive_as_they_were_meant(lab, place):
    path = f"/api/v1/namespaces/{place}/pods/one:8080/proxy"
    assert raw(lab, f"{path}/with%20space.txt") == "spaces\n"
    refused = raw(lab, f"{path}/index.html%20HTTP/1.1%0d%0aX-Injected:%20yes", check=False)
    assert "it is one" not in refused and "not find" in refused.lower()


def test_a_pod_of_the_hosts_network_answers_at_its_nodes_address(lab, place):
    path = f"/api/v1/namespaces/{place}/pods/host:18080/proxy/index.html"
    assert raw(lab, path).startswith("it is ")


def test_a_node_answers_at_its_agents_port_and_at_the_one_that_is_named(lab, place):
    node = lab.get("pod", "host", "-n", place)["spec"]["nodeName"]
    base = f"/api/v1/nodes/{node}"
    assert raw(lab, f"{base}/proxy/healthz") == raw(lab, f"{base}:10250/proxy/healthz") == "ok"
    assert raw(lab, f"{base}:18080/proxy/index.html").startswith("it is ")
    assert '"nodeEligible": true' in raw(lab, f"{base}:10256/proxy/healthz"), "clouds' load balancers ask as they ask kube-proxy"
    assert "invalid port" in raw(lab, f"{base}:web/proxy/", check=False)
    assert "<pre>" in raw(lab, f"{base}/proxy/logs/")


def test_unreachable_proxy_targets_are_reported(lab, place):
    base = f"/api/v1/namespaces/{place}"
    assert "no endpoints available for service" in raw(lab, f"{base}/services/empty/proxy/", check=False)
    assert "no service port 99 found for service" in raw(lab, f"{base}/services/web:99/proxy/", check=False)
    assert "not found" in raw(lab, f"{base}/pods/none/proxy/", check=False)
    closed = raw(lab, f"{base}/pods/two:81/proxy/", check=False)
    assert "ServiceUnavailable" in closed or "error" in closed.lower()


def test_ports_are_forwarded_over_plain_websockets(lab, place):
    """As clients without SPDY do it: two ports of one pod in one connection."""
    config = load(lab.kubeconfig)
    url = urlsplit(config.server)
    path = f"/api/v1/namespaces/{place}/pods/two/portforward?ports=8080,8080"
    lines = [f"GET {path} HTTP/1.1", f"Host: {url.netloc}", "Connection: Upgrade", "Upgrade: websocket"]
    lines += ["Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Protocol: v4.channel.k8s.io"]
    with (
        socket.create_connection((url.hostname, url.port), timeout=20) as plain,
        tls_context(config).wrap_socket(plain, server_hostname=url.hostname) as sock,
    ):
        sock.sendall("\r\n".join([*lines, "", ""]).encode())
        data = b""
        while b"\r\n\r\n" not in data:
            data += sock.recv(4096)
        head, _, rest = data.partition(b"\r\n\r\n")
        assert b" 101 " in head
        sock.sendall(websocket.masked_frame(b"\x02GET / HTTP/1.0\r\n\r\n"))
        frames, received, said, order = websocket.Reader(masked=False), dict.fromkeys(range(4), b""), rest, []
        while b"it is two\n" not in received[2]:
            for message in frames.feed(said):
                if message.kind == websocket.BINARY:
                    received[message.data[0]] += message.data[1:]
                    order.append(message.data[0])
            if b"it is two\n" not in received[2]:
                said = sock.recv(65536)
                assert said, received
    port = struct.pack("<H", 8080)
    assert (received[0], received[1], received[3]) == (port, port, port)
    assert order[:4] == [0, 1, 2, 3], "clients read the data's port before that of its errors"
    assert received[2].startswith(port + b"HTTP/1.1 200 OK")
