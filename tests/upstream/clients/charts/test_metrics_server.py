"""The chart of metrics-server: `kubectl top` answers."""

import pytest

from moorings_labs.image.image_archive import Image

pytestmark = [pytest.mark.lab, pytest.mark.charts, pytest.mark.timeout(300)]
IMAGE = "registry.k8s.io/metrics-server/metrics-server:v0.8.0"


def test_top_answers(lab, program, load, install):
    load(Image((IMAGE,), (), ("/metrics-server",), {"metrics-server": program("metrics-server")}))
    install(
        "metrics-server",
        program("metrics-server-chart"),
        "metrics",
        {"args": ["--kubelet-insecure-tls", "--metric-resolution=10s", "--kubelet-request-timeout=5s"]},
    )
    nodes = {node["metadata"]["name"] for node in lab.get("nodes")["items"]}

    def measured() -> set[str]:
        return {line.split()[0] for line in lab.kubectl("top", "nodes", "--no-headers", check=False).stdout.splitlines()}

    lab.wait_for("all nodes measured", lambda: nodes <= measured(), timeout=60)
