"""`moorings simulate-nodes` under upstream's API server, scheduler and controllers."""

from __future__ import annotations

import json
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml

from moorings_labs.pytest_plugin import MOORINGS, temporary_lab
from tests.support import upstream_versions
from tests.upstream.control_plane.conftest import need
from tests.upstream.control_plane.programs import UPSTREAM

pytestmark = [pytest.mark.lab, pytest.mark.oracle, pytest.mark.timeout(300)]
HELLO = Path(__file__).parents[3] / "labs" / "examples" / "hello-10000.yaml"
FILE = """
lab:
  nodes: [{count: 5, runtime: simulated, zones: [a, b], resources: {example.org/gpu: 2}}]
  simulation: {podCIDRs: [10.244.128.0/17], leaseRenew: 1s}
"""
KWOKS = [f"--stages={UPSTREAM}/kwok-stages/{name}" for name in ("node/fast", "node/heartbeat-with-lease", "pod/fast")]


@pytest.fixture(scope="module")
def upstream(request):
    need("kwok-stages")
    lab = {
        "profile": "default",
        "kubernetes": upstream_versions.section(backends=False),
        "nodes": [{"name": "server", "roles": ["server"]}],
    }
    with temporary_lab({"network": {"podCIDRs": ["10.244.0.0/16"]}, "lab": lab}, request) as cluster:
        yield cluster


@contextmanager
def simulator(cluster, file, flags):
    """Run the verb during a block, and kill it."""
    with subprocess.Popen([*MOORINGS, "simulate-nodes", "-f", file, "--kubeconfig", cluster.kubeconfig, *flags]) as process:
        try:
            yield
            assert process.poll() is None
        finally:
            process.kill()


@pytest.mark.parametrize("flags", [[], KWOKS], ids=["rules", "kwok's stages"])
def test_workloads_run_and_end_and_a_second_process_takes_over(upstream, tmp_path, flags):
    (file := tmp_path / "cluster.yaml").write_text(FILE)
    hello = yaml.safe_load(HELLO.read_text())
    hello["spec"]["replicas"] = 10
    template = {"spec": hello["spec"]["template"]["spec"] | {"restartPolicy": "Never"}}
    job = {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "once"}, "spec": {"completions": 2, "template": template}}

    def renewed():
        return upstream.get("lease", "sim-5", "-n", "kube-node-lease")["spec"]["renewTime"]

    with simulator(upstream, file, flags):
        upstream.apply(json.dumps(hello))
        upstream.kubectl("rollout", "status", "deployment/hello-world", "--timeout=150s", timeout=160)
        upstream.wait_for("a lease", renewed)
    last = renewed()
    upstream.kubectl("scale", "deployment/hello-world", "--replicas=20")
    with simulator(upstream, file, flags):
        upstream.apply(json.dumps(job))
        upstream.kubectl("rollout", "status", "deployment/hello-world", "--timeout=60s")
        upstream.kubectl("wait", "--for=condition=Complete", "job/once", "--timeout=60s")
        assert len({pod["status"]["podIP"] for pod in upstream.get("pods", "-l", "app=hello-world")["items"]}) == 20
        upstream.wait_for("a renewal", lambda: renewed() > last)
        upstream.kubectl("delete", "deployment/hello-world", "job/once")
        upstream.wait_for("no pods", lambda: not upstream.get("pods")["items"], timeout=60)
    assert not upstream.get("events", "--field-selector=reason=SimulationFailed")["items"]
    upstream.kubectl("delete", "nodes", "--all")
