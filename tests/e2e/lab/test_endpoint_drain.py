"""Pods without a preStop hook, whose server exits at once on SIGTERM, are replaced under load and no request fails."""

import os
import signal
import time
from contextlib import contextmanager, nullcontext

import pytest

from . import places
from .load_parts import TCP_SECONDS

pytestmark = [pytest.mark.lab, pytest.mark.alone]
RATE, LATE_SECONDS = 300, 0.8
TIMEOUT = "15s"
"""A proxy that is later than this loses requests, and the late one is held up for as long as kubectl takes on this machine"""
FILE = """
kubelet:
  endpointDrainTimeout: {timeout}
lab:
  profile: default  # with `fast`, a node whose agent is held up for 4 s loses its endpoints
  nodes:
  - {{name: server, roles: [server]}}
  - {{count: 3}}
"""
WEB = """
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 4
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: DoNotSchedule
        nodeTaintsPolicy: Honor
        labelSelector: {matchLabels: {app: web}}
        matchLabelKeys: [pod-template-hash]
      containers:
      - name: main
        image: moorings.dev/busybox:1
        command: [sh, -c, "trap 'exit 0' TERM; mkdir /www; hostname > /www/name; httpd -f -p 8080 -h /www & wait"]
        resources: {requests: {cpu: 250m}}  # a BestEffort pod gets no CPU time while its node starts the next one
        readinessProbe: {httpGet: {path: /name, port: 8080}, periodSeconds: 1, timeoutSeconds: 10}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{port: 80, targetPort: 8080}]
---
"""


def pods(lab):
    return {pod["metadata"]["name"]: pod["spec"].get("nodeName") for pod in lab.get("pods", "-l", "app=web")["items"]}


def settle(lab, replicas):
    lab.kubectl("rollout", "status", "deployment/web", "--timeout=60s")
    lab.wait_for("the old pods are gone", lambda: len(pods(lab)) == replicas)


@contextmanager
def late_proxy(lab):
    """Have the proxy of the client's node learn late of what happens in the block."""
    agent = places.agent_pid(lab, "node-1")
    os.kill(agent, signal.SIGSTOP)
    try:
        yield
        time.sleep(LATE_SECONDS)
    finally:
        os.kill(agent, signal.SIGCONT)


def failures(lab, client, replicas, *words, late=False):
    """Run kubectl under load, and return the requests that failed until the pods that it ends are gone."""
    before = pods(lab)
    url = f"http://{lab.get('service', 'web')['spec']['clusterIP']}/name"
    with lab.load(url, client.source, rate=RATE, timeout=TCP_SECONDS) as load:
        with late_proxy(lab) if late else nullcontext():
            lab.kubectl(*words)
        settle(lab, replicas)
    assert before.keys() - pods(lab).keys(), "no pod has ended"
    print(f"kubectl {' '.join(words[:2])}{' with a late proxy' * late}: {load.failed} of {load.sent} requests failed")
    return load.failures


def test_rollout_scale_down_and_drain_fail_no_request(make_lab, tmp_path):
    lab = make_lab(FILE.format(timeout=TIMEOUT))
    lab.kubectl("cordon", "node-1")
    lab.apply(WEB + places.web("client", client="node-1"))
    (client,) = places.pods(lab, "default", "client")
    settle(lab, 4)
    assert failures(lab, client, 4, "rollout", "restart", "deployment/web") == []
    assert failures(lab, client, 3, "scale", "deployment/web", "--replicas=3", late=True) == []
    nodes = list(pods(lab).values())
    assert len(set(nodes)) == 2, "a drain of the only node with pods leaves none"
    assert failures(lab, client, 3, "drain", max(nodes, key=nodes.count), "--timeout=60s") == []

    (tmp_path / "off.yaml").write_text(FILE.format(timeout=0))
    lab.moorings("apply", "-f", str(tmp_path / "off.yaml"))
    print("with endpointDrainTimeout: 0, where the signal races with the proxies:")
    failures(lab, client, 3, "rollout", "restart", "deployment/web")
    failures(lab, client, 2, "scale", "deployment/web", "--replicas=2", late=True)
