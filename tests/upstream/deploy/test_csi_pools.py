"""The chart's CSI driver for pools, with upstream's own sidecars, under a node's agent in the kubelet's place."""

from __future__ import annotations

import json

import pytest
import yaml

from moorings_labs import layout

from .images import chart_image, render, sidecar_image

pytestmark = [pytest.mark.lab, pytest.mark.sidecars, pytest.mark.timeout(3000)]
CLUSTER = """
storage: []
lab:
  profile: fast
  nodes: [{name: server, roles: [server]}, {count: 1, memory: 2Gi}]
"""
CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec:
  accessModes: [ReadWriteOnce]
  storageClassName: moorings-image
  resources: {requests: {storage: 320Mi}}
---
apiVersion: v1
kind: Pod
metadata: {name: user}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - {name: main, image: "moorings.dev/busybox:1", command: [sleep, "3600"], volumeMounts: [{name: data, mountPath: /data}]}
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
"""


def test_claims_are_provisioned_grow_and_go(make_lab, tmp_path):
    lab = make_lab(CLUSTER)
    for archive in (chart_image(), sidecar_image("provisioner", tmp_path), sidecar_image("resizer", tmp_path)):
        lab.moorings("image", "load", str(archive), timeout=600)
    node = layout.find(lab.name).node_root("node-1")
    parameters = {"poolSize": "4Gi", "poolFsType": "xfs"}
    csi = {"enabled": True, "resizer": True, "parameters": parameters, "dataDir": str(node / "csi-pool")}
    csi["storageClass"] = {"parameters": {"csi.storage.k8s.io/fstype": "xfs"}}  # growing a mounted ext4 needs CAP_SYS_RESOURCE
    lab.apply(yaml.safe_dump_all(render({"cni": {"enabled": False}, "csi": csi})), "kube-system")
    lab.kubectl("rollout", "status", "daemonset/moorings-csi", "-n", "kube-system", "--timeout=120s", timeout=130)
    lab.wait_for("the driver to register", lambda: [d["name"] for d in lab.get("csinode", "node-1")["spec"].get("drivers") or ()])
    lab.wait_for("the provisioner to tell the room", lambda: lab.get("csistoragecapacities", "-n", "kube-system")["items"])
    lab.apply(CLAIM, "default")
    lab.wait_ready("user")
    made = lab.get("pv", lab.get("pvc", "data")["spec"]["volumeName"])
    assert made["metadata"]["annotations"]["pv.kubernetes.io/provisioned-by"] == "image.csi.moorings.dev"
    lab.exec("user", "sh", "-c", "echo kept > /data/file && sync")
    seen = lab.moorings("exec", "node-1", "--", "ls", str(node / "csi-pool" / "pool"))
    assert "volumes" in seen.stdout, "the pool's file system is mounted by the container, and seen outside"

    def megabytes():
        return int(lab.exec("user", "sh", "-c", "df -m /data | tail -n 1 | awk '{print $2}'").stdout)

    before = megabytes()
    lab.kubectl("patch", "pvc", "data", "-p", json.dumps({"spec": {"resources": {"requests": {"storage": "640Mi"}}}}))
    lab.wait_for("the pod sees more", lambda: megabytes() > before + 280, timeout=60)
    lab.kubectl("delete", "pod/user", "pvc/data")
    lab.kubectl("wait", "--for=delete", f"pv/{made['metadata']['name']}", "--timeout=60s", timeout=70)
    restarts = [
        status["restartCount"]
        for pod in lab.get("pods", "-n", "kube-system", "-l", "app.kubernetes.io/component=csi")["items"]
        for status in pod["status"]["containerStatuses"]
    ]
    assert restarts == [0] * 3, "driver and sidecars ran through"
