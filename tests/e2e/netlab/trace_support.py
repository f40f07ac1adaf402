"""Workloads for the tests of `trace` and `reachability`, and changes to a lab that last for a block."""

import socket
import threading
from contextlib import contextmanager

from moorings_core.kernel.namespaces import call_in
from moorings_labs import endpoints
from moorings_labs.cluster import run
from moorings_labs.lab import find_lab

POD = """
apiVersion: v1
kind: Pod
metadata: {name: NAME, labels: {app: NAME}}
spec:
  nodeName: NODE
  containers: [{name: web, image: "moorings.dev/busybox:1", command: [httpd, -f, -p, "8080"]}]
---
"""
OBJECTS = """
apiVersion: v1
kind: Service
metadata: {name: shop}
spec:
  type: NodePort
  ipFamilyPolicy: PreferDualStack
  selector: {app: web}
  ports: [{name: http, port: 80, targetPort: 8080, nodePort: 30080}, {name: echo, port: 7, targetPort: 7777, protocol: UDP}]
---
apiVersion: v1
kind: Service
metadata: {name: empty}
spec: {selector: {app: none}, ipFamilyPolicy: PreferDualStack, ports: [{port: 80}]}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: only-web}
spec:
  podSelector: {matchLabels: {app: db}}
  policyTypes: [Ingress, Egress]
  ingress: [{from: [{podSelector: {matchLabels: {app: web}}}]}]
"""


def deploy(lab):
    """Start `client` and `db` on node-1 and `web` on node-2; only `web` may reach `db`."""
    nodes = {"client": "node-1", "db": "node-1", "web": "node-2"}
    lab.wait_for("the service account", lambda: lab.get("serviceaccount", "default"))
    lab.apply("".join(POD.replace("NAME", name).replace("NODE", node) for name, node in nodes.items()) + OBJECTS)
    lab.wait_ready(*nodes)
    lab.wait_for("the Service", lambda: lab.reachability(["client", "web"], "svc/shop:80"), timeout=60)


def netns(lab, place):
    return endpoints.resolve(find_lab(lab.name), place).netns


def shell(lab, place, script):
    return run(["nsenter", f"--net={netns(lab, place)}", "sh", "-ec", script]).stdout


@contextmanager
def changed(lab, place, script, undo):
    shell(lab, place, script)
    try:
        yield
    finally:
        shell(lab, place, undo)


def firewall(lab, place, hook, rule, family="inet"):
    table = f"table {family} mine"
    return changed(lab, place, f"nft '{table} {{ chain guard {{ type filter hook {hook} priority 0; {rule}; }}; }}'", f"nft delete {table}")


@contextmanager
def udp_server(lab, place, port, reply):
    """Answer each datagram with reply(datagram), unless that is None."""

    def serve():
        while (message := sock.recvfrom(65536))[0]:
            if (answer := reply(message[0])) is not None:
                sock.sendto(answer, message[1])

    with call_in(netns(lab, place), lambda: socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)) as sock:
        sock.bind(("::", port))
        thread = threading.Thread(target=serve, daemon=True)
        thread.start()
        try:
            yield
        finally:
            sock.sendto(b"", ("::1", port))
            thread.join()


def ending(trace):
    print(trace)
    return (trace.outcome, trace.drop.device, trace.drop.cause, *trace.drop.names) if trace.drop else (trace.outcome,)
