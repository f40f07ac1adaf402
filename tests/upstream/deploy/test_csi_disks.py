"""The chart's CSI driver for disks, with upstream's own sidecars; the cloud is the double `tests.support.file_disks`."""

from __future__ import annotations

import json

import pytest
import yaml

from .images import chart_image, render, sidecar_image

pytestmark = [pytest.mark.lab, pytest.mark.sidecars, pytest.mark.timeout(3000)]
CLUSTER = """
storage: []
lab:
  profile: fast
  nodes: [{name: server, roles: [server]}, {count: 2, memory: 2Gi}]
"""
CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], storageClassName: moorings-files, resources: {requests: {storage: 1Gi}}}
"""
POD = """
apiVersion: v1
kind: Pod
metadata: {{name: {name}}}
spec:
  terminationGracePeriodSeconds: 0
  nodeSelector: {{kubernetes.io/hostname: {node}}}
  containers:
  - {{name: main, image: "moorings.dev/busybox:1", command: [sleep, "3600"], volumeMounts: [{{name: data, mountPath: /data}}]}}
  volumes: [{{name: data, persistentVolumeClaim: {{claimName: data}}}}]
"""


def manifests(root, site):
    """The double's driver finds the disks below root, and makes loop devices where a cloud attaches disks."""
    paths = {"cloud": str(root), "site": str(site)}
    csi = {
        "enabled": True,
        "backend": "files",
        "parameters": {"root": str(root)},
        "extraEnv": [{"name": "PYTHONPATH", "value": str(site)}],
        "extraVolumes": [{"name": name, "hostPath": {"path": path}} for name, path in paths.items()],
        "extraVolumeMounts": [{"name": name, "mountPath": path} for name, path in paths.items()],
    }
    for document in render({"cni": {"enabled": False}, "csi": csi}):
        if document["kind"] == "Deployment":
            pod = document["spec"]["template"]["spec"]
            pod["volumes"].append({"name": "dev", "hostPath": {"path": "/dev"}})
            pod["containers"][0]["volumeMounts"].append({"name": "dev", "mountPath": "/dev"})
            pod["containers"][0]["securityContext"] = {"privileged": True}
        yield document


def test_a_disk_is_made_attached_grown_and_moved(installed_file_disks, make_lab, tmp_path):
    root = tmp_path / "cloud"
    root.mkdir()
    lab = make_lab(f"{CLUSTER}  mounts: [{root}]\n")
    for archive in (chart_image(), *(sidecar_image(name, tmp_path) for name in ("provisioner", "attacher", "resizer"))):
        lab.moorings("image", "load", str(archive), timeout=600)
    lab.apply(yaml.safe_dump_all(manifests(root, installed_file_disks)), "kube-system")
    for node in ("node-1", "node-2"):
        lab.kubectl("patch", "node", node, "-p", json.dumps({"spec": {"providerID": f"files:///z1/{node}"}}))
    for node in ("node-1", "node-2"):
        lab.wait_for(f"the driver on {node}", lambda n=node: lab.get("csinode", n)["spec"].get("drivers"), timeout=120)
    lab.apply(CLAIM + "---" + POD.format(name="first", node="node-1"))
    lab.wait_ready("first", timeout=120)
    made = lab.get("pv", lab.get("pvc", "data")["spec"]["volumeName"])
    assert made["metadata"]["annotations"]["pv.kubernetes.io/provisioned-by"] == "files.csi.moorings.dev"
    lab.exec("first", "sh", "-c", "echo kept > /data/file && sync")
    lab.kubectl("patch", "pvc", "data", "-p", json.dumps({"spec": {"resources": {"requests": {"storage": "2Gi"}}}}))
    lab.wait_for("the resizer", lambda: lab.get("pv", made["metadata"]["name"])["spec"]["capacity"]["storage"] == "2Gi", timeout=60)
    lab.kubectl("delete", "pod", "first")
    lab.apply(POD.format(name="second", node="node-2"))
    lab.wait_ready("second", timeout=120)
    assert lab.exec("second", "cat", "/data/file").stdout == "kept\n"
    assert int(lab.exec("second", "sh", "-c", "df -m /data | tail -n 1 | awk '{print $2}'").stdout) > 1800
    lab.kubectl("delete", "pod/second", "pvc/data")
    lab.kubectl("wait", "--for=delete", f"pv/{made['metadata']['name']}", "--timeout=60s", timeout=70)
    assert not list((root / "data").iterdir())
    pods = lab.get("pods", "-n", "kube-system")["items"]
    restarts = [
        each["restartCount"] for pod in pods if "moorings-csi" in pod["metadata"]["name"] for each in pod["status"]["containerStatuses"]
    ]
    assert restarts == [0] * 6, "drivers and sidecars ran through"
