"""What has to work for a pod on a node that the server can't dial."""

import base64
import hashlib
import json
import re
import subprocess
import sys
import urllib.request

from moorings_core.base.pki.authority import Authority
from tests.support.pods import lab_pod

WEB = "hostname > /tmp/index.html; echo started on $NODE; exec httpd -f -p 8080 -h /tmp"
WEBHOOK = """
import ctypes, http.server, json, os, ssl, tempfile
class Handler(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        review = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        review["response"] = {"uid": review.pop("request")["uid"], "allowed": False, "status": {"message": "no from " + os.environ["NODE"]}}
        body = json.dumps(review).encode()
        self.send_response(200); self.send_header("Content-Length", str(len(body))); self.end_headers(); self.wfile.write(body)
pem = ctypes.CDLL(None).memfd_create(b"pem", 0); os.write(pem, os.environ["PEM"].encode())
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER); tls.load_cert_chain(f"/proc/self/fd/{pem}")
server = http.server.ThreadingHTTPServer(("", 8443), Handler)
server.socket = tls.wrap_socket(server.socket, server_side=True)
server.serve_forever()
"""


def pod(name, node, command, port, env=(), mounts=(), **spec):
    container = {
        "command": command,
        "env": [{"name": "NODE", "value": node}, *env],
        "volumeMounts": list(mounts),
        "readinessProbe": {"tcpSocket": {"port": port}, "periodSeconds": 1},
    }
    return lab_pod(name, labels={"app": name}, node=node, container=container, **spec)


def start_web(lab, *nodes):
    """Start a pod web-NODE on each node."""
    for node in nodes:
        lab.apply(json.dumps(pod(f"web-{node}", node, ["sh", "-c", WEB], 8080)))
    lab.wait_ready(*(f"web-{node}" for node in nodes), timeout=120)


def check_streams(lab, node, *flags):
    """Logs, exec with a megabyte each way, and port-forward. flags: for kubectl."""
    name = f"web-{node}"
    assert lab.kubectl(*flags, "logs", name).stdout == f"started on {node}\n"
    text = "".join(hashlib.sha256(bytes(number)).hexdigest() for number in range(64)) * 256
    assert lab.kubectl(*flags, "exec", "-i", name, "--", "cat", stdin=text).stdout == text
    command = [*lab.kubectl_command(), *flags, "port-forward", name, ":8080"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as forwarding:
        try:
            address = re.search(r"127\.0\.0\.1:\d+", forwarding.stdout.readline())[0]
            assert urllib.request.urlopen(f"http://{address}/", timeout=30).read().decode() == f"{name}\n"
        finally:
            forwarding.terminate()


def start_webhook(lab, name, node, *, host_network=False):
    """Start a webhook that refuses ConfigMaps of its name. It runs the node's Python, since the lab's image has no TLS."""
    authority = Authority.create("webhooks")
    certificate = authority.issue(name, hosts=[f"{name}.default.svc"])
    pem = {"name": "PEM", "value": (certificate.cert_pem + certificate.key_pem).decode()}
    mounts = [{"name": "root", "mountPath": "/host", "readOnly": True}]
    volumes = [{"name": "root", "hostPath": {"path": "/"}}]
    command = ["sh", "-c", 'exec chroot /host "$0" -c "$1"', sys.executable, WEBHOOK]
    server = pod(name, node, command, 8443, [pem], mounts, volumes=volumes, hostNetwork=host_network, hostPID=True)
    spec = {"selector": {"app": name}, "ports": [{"port": 443, "targetPort": 8443}]}
    webhook = {
        "name": f"{name}.example.com",
        "admissionReviewVersions": ["v1"],
        "sideEffects": "None",
        "rules": [{"apiGroups": [""], "apiVersions": ["v1"], "resources": ["configmaps"], "operations": ["CREATE"]}],
        "matchConditions": [{"name": "own", "expression": f"object.metadata.name == '{name}'"}],
        "clientConfig": {"service": {"namespace": "default", "name": name}, "caBundle": base64.b64encode(authority.cert_pem).decode()},
    }
    configuration = {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingWebhookConfiguration", "webhooks": [webhook]}
    named = {"metadata": {"name": name}}
    lab.apply(
        "\n---\n".join(map(json.dumps, [server, {"apiVersion": "v1", "kind": "Service", "spec": spec} | named, configuration | named]))
    )
    lab.wait_ready(name, timeout=120)
    lab.wait_for("an endpoint", lambda: has_ready_endpoint(lab, name))


def has_ready_endpoint(lab, service):
    """The server finds a webhook by its EndpointSlices."""
    slices = lab.get("endpointslices", "-l", f"kubernetes.io/service-name={service}")["items"]
    return any(endpoint["conditions"]["ready"] for piece in slices for endpoint in piece.get("endpoints") or ())


def check_webhook(lab, name, node, *flags):
    assert f"no from {node}" in lab.kubectl(*flags, "create", "configmap", name, check=False).stderr


def nat_address(lab, node):
    return lab.wait_for("NAT is noticed", lambda: lab.get("node", node)["metadata"]["annotations"]["moorings.dev/behind-nat"], timeout=60)


def reported_problems(lab, node):
    return " ".join(condition.get("message", "") for condition in lab.get("node", node)["status"]["conditions"])
