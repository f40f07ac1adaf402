"""metrics-server as it is published: `kubectl top` and autoscalers have what agents measure."""

import json

import pytest

from tests.support import metrics_server

pytestmark = pytest.mark.lab
API_SERVICE = "apiservice/v1beta1.metrics.k8s.io"
BUSY = {
    "name": "main",
    "image": "moorings.dev/busybox:1",
    "command": ["sh", "-c", "while true; do :; done"],
    "resources": {"requests": {"cpu": "50m"}, "limits": {"cpu": "150m"}},
}


@pytest.fixture(scope="module")
def measured(lab, program, tmp_path_factory):
    """A lab with metrics-server on it, from the manifests that its project publishes."""
    with metrics_server.deployed(lab, program("metrics-server"), tmp_path_factory.mktemp("metrics-server")):
        yield lab


def test_top_shows_what_nodes_and_pods_take(measured):
    nodes = {node["metadata"]["name"] for node in measured.get("nodes")["items"]}

    def rows(*words):
        done = measured.kubectl("top", *words, "--no-headers", check=False)
        return {line.split()[0]: line.split()[1:] for line in done.stdout.splitlines()} if done.returncode == 0 else {}

    assert measured.wait_for("all nodes measured", lambda: nodes <= rows("nodes").keys(), timeout=60)
    found = measured.wait_for("pods measured", lambda: rows("pods", "-n", "kube-system"), timeout=60)
    assert any(name.startswith("metrics-server") and memory.endswith("Mi") for name, (_, memory) in found.items())


def test_a_busy_deployment_gets_more_replicas(measured, namespace):
    template = {"metadata": {"labels": {"app": "busy"}}, "spec": {"terminationGracePeriodSeconds": 0, "containers": [BUSY]}}
    spec = {"replicas": 1, "selector": {"matchLabels": {"app": "busy"}}, "template": template}
    measured.apply(json.dumps({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "busy"}, "spec": spec}), namespace)
    measured.kubectl("autoscale", "deployment", "busy", "--min=1", "--max=3", "--cpu=50%", "-n", namespace)

    def look():
        return measured.get("hpa", "busy", "-n", namespace).get("status") or {}

    status = measured.wait_for("more replicas", lambda: look() if look().get("desiredReplicas") == 3 else None, timeout=120)
    (metric,) = status["currentMetrics"]
    assert metric["resource"]["current"]["averageUtilization"] > 100
    assert "cpu: " in measured.kubectl("get", "hpa", "busy", "-n", namespace).stdout
    measured.kubectl("rollout", "status", "deployment/busy", "-n", namespace, "--timeout=60s")


def test_the_server_steps_aside_for_as_long_as_the_api_service_exists(measured):
    """The server's own metrics would pass the other tests, too."""

    def has_metrics():
        return measured.kubectl("top", "nodes", check=False).returncode == 0

    registration = measured.kubectl("apply", "view-last-applied", API_SERVICE).stdout
    measured.wait_for("metrics-server's metrics", has_metrics, timeout=60)
    measured.kubectl("scale", "-n", "kube-system", "deployment/metrics-server", "--replicas=0")
    try:
        measured.wait_for("no metrics", lambda: not has_metrics(), timeout=60)
        measured.kubectl("delete", API_SERVICE)
        measured.wait_for("the server's own metrics", has_metrics, timeout=60)
    finally:
        measured.apply(registration)
        measured.kubectl("scale", "-n", "kube-system", "deployment/metrics-server", "--replicas=1")
