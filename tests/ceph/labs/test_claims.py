"""Claims in a lab: shared volumes, snapshots, moves between backends, a swap that brings Ceph, and Events with causes."""

import base64
import json

import pytest

from tests.e2e.lab.pods_support import NEVER_EVICTED
from tests.support.pods import claim_volume, lab_pod

from .losses import PATIENCE

pytestmark = [pytest.mark.lab, pytest.mark.full_setup, pytest.mark.timeout(900)]


def claim(name, storage_class, mode="ReadWriteOnce", more=""):
    return f"""---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{name: {name}}}
spec: {{storageClassName: {storage_class}, accessModes: [{mode}], resources: {{requests: {{storage: 32Mi}}}}, {more}}}
"""


def pod(name, claim_name, node="node-1"):
    made = lab_pod(name, mounted=[claim_volume(claim_name, "data")], nodeSelector={"kubernetes.io/hostname": node}, **NEVER_EVICTED)
    return f"---\n{json.dumps(made)}\n"


def start(lab, namespace, name, manifests):
    lab.apply(manifests, namespace)
    lab.wait_ready(name, namespace=namespace, timeout=PATIENCE)


def write(lab, namespace, name, text):
    lab.exec(name, "sh", "-c", f"echo {text} > /data/file && sync /data/file", namespace=namespace)


def read(lab, namespace, name):
    return lab.wait_for("the file is read", lambda: lab.exec(name, "cat", "/data/file", namespace=namespace).stdout.strip(), PATIENCE)


def driver_of(lab, namespace, name):
    return lab.get("pv", lab.get("pvc", name, "-n", namespace)["spec"]["volumeName"])["spec"]["csi"]["driver"].partition(".")[0]


def test_pods_of_two_nodes_share_a_volume_and_the_agent_may_restart(lab, namespace):
    start(lab, namespace, "one", claim("data", "shared", "ReadWriteMany") + pod("one", "data"))
    start(lab, namespace, "two", pod("two", "data", "node-2"))
    lab.moorings("fault", "kill", "node-2", "--program", "agent")
    write(lab, namespace, "one", "shared")
    assert read(lab, namespace, "two") == "shared"


@pytest.mark.parametrize(("storage_class", "backend"), [("safe", "ceph"), ("shared", "cephfs")])
def test_a_snapshot_is_restored_on_another_node_and_grows(lab, namespace, storage_class, backend):
    start(lab, namespace, "one", claim("data", storage_class) + pod("one", "data"))
    write(lab, namespace, "one", "before")
    snapshot = f"""
{{apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshotClass, metadata: {{name: {backend}}},
  driver: {backend}.csi.moorings.dev, deletionPolicy: Delete}}
---
{{apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshot, metadata: {{name: then}},
  spec: {{volumeSnapshotClassName: {backend}, source: {{persistentVolumeClaimName: data}}}}}}
"""
    lab.apply(snapshot, namespace)
    lab.wait_for("it is ready", lambda: lab.get("volumesnapshot", "then", "-n", namespace)["status"]["readyToUse"], PATIENCE)
    write(lab, namespace, "one", "after")
    source = "dataSource: {apiGroup: snapshot.storage.k8s.io, kind: VolumeSnapshot, name: then}"
    start(lab, namespace, "two", claim("copy", storage_class, more=source) + pod("two", "copy", "node-2"))
    assert read(lab, namespace, "two") == "before"
    lab.kubectl("patch", "pvc", "copy", "-n", namespace, "-p", '{"spec": {"resources": {"requests": {"storage": "96Mi"}}}}')
    volume = lab.get("pvc", "copy", "-n", namespace)["spec"]["volumeName"]
    lab.wait_for("it has grown", lambda: lab.get("pv", volume)["spec"]["capacity"]["storage"] == "96Mi", PATIENCE)
    lab.delete("pod", "two", namespace=namespace)  # not every kernel grows a mounted ext4
    start(lab, namespace, "three", pod("three", "copy"))
    assert int(lab.exec("three", "df", "-m", "/data", namespace=namespace).stdout.split()[-5]) > 80


def test_a_volume_moves_through_both_backends(lab, namespace):
    start(lab, namespace, "one", claim("data", "local") + pod("one", "data"))
    for storage_class, backend in (("safe", "ceph"), ("shared", "cephfs"), ("local", "image")):
        write(lab, namespace, "one", storage_class)
        lab.moorings("volume", "move", "data", "-n", namespace, "--class", storage_class, "--force", "--allow-local-volumes", timeout=300)
        assert (driver_of(lab, namespace, "data"), read(lab, namespace, "one")) == (backend, storage_class)
    lab.moorings("volume", "forget", "--all", "-n", namespace, timeout=300)


def test_a_wrong_key_is_an_event_and_other_volumes_work(lab, namespace):
    def set_key(key):
        lab.kubectl("patch", "secret", "ceph", "-n", "kube-system", "--patch-file=/dev/stdin", stdin=f"data: {{userKey: {key}}}")

    def causes():
        return [event for event in lab.get("events", "-n", namespace)["items"] if "does not accept the key" in event["message"]]

    right = lab.get("secret", "ceph", "-n", "kube-system")["data"]["userKey"]
    set_key(base64.b64encode(b"AQAAAAAAAAAAABAAMDEyMzQ1Njc4OWFiY2RlZg==").decode())
    try:
        lab.apply(claim("data", "safe") + pod("one", "data"), namespace)
        start(lab, namespace, "two", claim("other", "shared") + pod("two", "other"))
        assert lab.wait_for("the cause is reported", causes, PATIENCE)[0]["involvedObject"]["name"] == "data"
    finally:
        set_key(right)
    lab.wait_ready("one", namespace=namespace, timeout=PATIENCE)
    logs = "".join(file.read_text(errors="replace") for file in lab.kubeconfig.parent.glob("nodes/*/logs/*.log"))
    assert base64.b64decode(right).decode() not in logs


def test_a_swap_gives_a_running_lab_its_ceph(make_lab):
    lab = make_lab("lab: {nodes: [{name: node-1, roles: [server, node]}]}")
    start(lab, "default", "one", claim("data", "local") + pod("one", "data"))
    write(lab, "default", "one", "moved")
    lab.moorings("swap", "storage", "local", "ceph", "--force", "--dry-run")
    assert "ceph" not in lab.moorings("status").stdout.split()
    lab.moorings("swap", "storage", "local", "ceph", "--force", timeout=400)
    assert (driver_of(lab, "default", "data"), read(lab, "default", "one")) == ("ceph", "moved")
    assert "--allow-data-loss" in lab.moorings("node", "remove", "ceph", check=False).stderr
    for node in ("node-1", "ceph"):
        lab.moorings("node", "poweroff", node)
    lab.moorings("up", "--no-merge", timeout=300)
    assert read(lab, "default", "one") == "moved"
