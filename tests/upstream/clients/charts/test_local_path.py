"""Rancher's local-path-provisioner: volumes of another maker, made by helper pods on the node that the scheduler chose."""

import pytest

from moorings_labs.image.image_archive import Image

pytestmark = pytest.mark.lab
IMAGES = ("docker.io/rancher/local-path-provisioner:v0.0.37", "docker.io/library/busybox:latest")
VOLUMES = "/opt/local-path-provisioner"
CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], storageClassName: local-path, resources: {requests: {storage: 16Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: writer}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - name: main
    image: moorings.dev/busybox:1
    command: [sh, -c, "echo kept > /data/file; sleep 3600"]
    readinessProbe: {exec: {command: [cat, /data/file]}, periodSeconds: 1}
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
"""


def test_a_claim_gets_a_directory_of_the_pods_node(lab, namespace, program, load, install):
    provisioner = program("local-path-provisioner")
    load(Image(IMAGES, files={"usr/bin/local-path-provisioner": provisioner}))
    install("local-path", provisioner.with_name("local-path-provisioner-chart"), "local-path-storage")
    lab.apply(CLAIM, namespace)
    lab.wait_ready("writer", namespace=namespace)
    volume = lab.get("pvc", "data", "-n", namespace)["spec"]["volumeName"]
    node = lab.get("pod", "writer", "-n", namespace)["spec"]["nodeName"]
    assert lab.node(node, "sh", "-c", f"cat {VOLUMES}/{volume}_*/file") == "kept\n"
    lab.kubectl("delete", "pod/writer", "pvc/data", "-n", namespace, "--timeout=60s")
    lab.wait_for("the volume to be deleted", lambda: volume not in lab.node(node, "ls", VOLUMES))
