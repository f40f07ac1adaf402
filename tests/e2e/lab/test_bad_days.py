"""Sessions of a revoked user, and a volume that fills up, on a real node."""

import json
import subprocess

import pytest

from moorings_labs.pytest_plugin import temporary_lab

pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.timeout(400)]
WORKLOAD = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 32Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: shop}
spec:
  containers:
  - name: main
    image: "moorings.dev/busybox:1"
    command: [sh, -c, "cat /dev/zero > /data/file 2> /dev/null; echo open; exec sleep 3600"]
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
"""


@pytest.fixture(scope="module")
def lab(request):
    with temporary_lab("storage: [{name: local, backend: image, default: true}]\nlab: {nodes: [{count: 1}]}", request) as lab:
        lab.apply(WORKLOAD)
        lab.wait_ready("shop")
        yield lab


@pytest.mark.parametrize("words", [["logs", "-f", "shop"], ["exec", "shop", "--", "sh", "-c", "echo open; sleep 3600"]])
def test_a_session_ends_with_the_grant(lab, tmp_path, words):
    kubeconfig = str(tmp_path / "kubeconfig")
    lab.moorings("access", "grant", "developer", "--role", "edit", "-n", "default", "--out", kubeconfig)
    with subprocess.Popen(["kubectl", "--kubeconfig", kubeconfig, "--cache-dir", tmp_path, *words], stdout=subprocess.PIPE) as session:
        try:
            assert session.stdout.readline() == b"open\n"
            lab.moorings("access", "revoke", "developer")
            session.wait(timeout=30)
        finally:
            session.kill()


def test_a_full_volume_is_a_problem_until_it_has_room(lab):
    def problems():
        records = json.loads(lab.moorings("cluster", "status", "-o", "json", check=False).stdout)
        return [record["text"] for record in records if record["topic"] == "full volumes"]

    (text,) = lab.wait_for("the problem", problems, timeout=150)
    assert "claim default/data has less than 3% of its space free" in text
    lab.kubectl("exec", "shop", "--", "rm", "/data/file")
    lab.wait_for("its end", lambda: not problems(), timeout=150)
