"""The chart's `ceph` and `cephfs` under upstream's kubelet, controllers and sidecars, with a real Ceph and the documented keys.

The nodes of a lab share a kernel, whose Ceph clients can't tell them apart. So this test overrides the chart's `client=kernel`, and
`on_debians_kernel` covers the kernel's clients.
"""

import json

import pytest

from moorings_csi.ceph import krbd
from moorings_labs import layout
from moorings_labs.networking.network import NETNS
from tests.ceph.loopback_ceph import LoopbackCeph

from .images import sidecar_image
from .upstream_cluster import HOSTS, NAMESPACE, PODS, SERVER

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(3600)]
CLUSTER_OPTIONS = {"packages": "ceph-common ceph-fuse qemu-system-common qemu-block-extra"}
CLAIM = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{name: data}}
spec: {{accessModes: [{mode}], storageClassName: moorings-{backend}, resources: {{requests: {{storage: 320Mi}}}}}}
"""
POD = """
apiVersion: v1
kind: Pod
metadata: {{name: {host}}}
spec:
  terminationGracePeriodSeconds: 1
  nodeSelector: {{kubernetes.io/hostname: {host}}}
  containers: [{{name: main, image: "busybox:1.37", command: [sleep, "3600"], volumeMounts: [{{name: data, mountPath: /data}}]}}]
  volumes: [{{name: data, persistentVolumeClaim: {{claimName: data}}}}]
"""
OUT_OF_SERVICE = "node.kubernetes.io/out-of-service=nodeshutdown:NoExecute"


@pytest.fixture
def ceph(cluster, tmp_path):
    daemons = LoopbackCeph(tmp_path, SERVER, ("nsenter", f"--net={NETNS / layout.find(cluster.name).namespace('host-1')}"))
    try:
        daemons.start()
        yield daemons
    finally:
        daemons.stop()


def test_volumes_are_shared_grown_and_fenced(cluster, ceph):
    prepare(cluster, ceph)
    names_a_missing_module(cluster, ceph)
    grows_an_image(cluster, ceph)
    fences_a_node_that_still_writes(cluster, ceph)
    shares_a_directory(cluster, ceph)
    assert cluster.forbidden_requests() == set()


def prepare(cluster, ceph):
    for name in ("provisioner", "attacher", "resizer"):
        cluster.load_image(sidecar_image(name, cluster.directory))
    for name, data in ceph.secrets.items():
        cluster.apply(json.dumps({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": data}), "kube-system")
    cluster.kubectl("cordon", "host-2")  # the controllers run on the node that stays


def values(ceph, backend, *arguments):
    parameters = {"monitors": [ceph.daemons.monitor]} | ({"fsType": "xfs"} if backend == "ceph" else {})  # growing ext4 needs more rights
    csi = {"enabled": True, "backend": backend, "parameters": parameters, "extraArgs": list(arguments)}
    return {"apiServer": {"host": SERVER}, "network": {"podCIDRs": [PODS]}, "csi": csi}


def install(cluster, ceph, backend):
    cluster.release(values(ceph, backend, "--parameter=client=userspace"))
    for workload in ("daemonset/moorings-csi", "deployment/moorings-csi-controller"):
        cluster.kubectl("rollout", "status", "-n", NAMESPACE, workload, "--timeout=300s", timeout=320)
    cluster.kubectl("uncordon", "host-2")


def start_pod(cluster, host):
    cluster.apply(POD.format(host=host))
    cluster.wait_ready(host, timeout=400)


def grow(cluster, pod):
    def mebibytes():
        return int(cluster.exec(pod, "sh", "-c", "df -Pm /data | awk 'END {print $2}'").stdout)

    assert mebibytes() <= 320
    cluster.kubectl("patch", "pvc/data", "-p", json.dumps({"spec": {"resources": {"requests": {"storage": "640Mi"}}}}))
    cluster.wait_for("the larger volume", lambda: mebibytes() > 500, timeout=300)


def delete_claim(cluster):
    cluster.kubectl("delete", "pods,pvc", "--all", timeout=200)
    cluster.wait_for("the volume's deletion", lambda: not cluster.get("pv")["items"], timeout=300)


def names_a_missing_module(cluster, ceph):
    """The controller maps nothing, so it starts without the module."""
    cluster.release(values(ceph, "ceph"), wait=False)
    cluster.kubectl("rollout", "status", "-n", NAMESPACE, "deployment/moorings-csi-controller", "--timeout=400s", timeout=420)
    if not krbd.is_available():
        selector = ("-n", NAMESPACE, "-l", "app.kubernetes.io/component=csi")
        cluster.wait_for("the refusal", lambda: "no module rbd" in json.dumps(cluster.get("pods", *selector)), timeout=200)


def grows_an_image(cluster, ceph):
    install(cluster, ceph, "ceph")
    cluster.apply(CLAIM.format(mode="ReadWriteOnce", backend="ceph"))
    start_pod(cluster, "host-2")
    cluster.exec("host-2", "sh", "-c", "echo acknowledged > /data/file && sync /data/file /data")
    grow(cluster, "host-2")


def fences_a_node_that_still_writes(cluster, ceph):
    container = cluster.get("pod/host-2")["status"]["containerStatuses"][0]["containerID"].removeprefix("containerd://")
    write = (
        f"ctr -n k8s.io task exec --exec-id write {container} dd if=/dev/zero of=/data/file bs=4k seek=1 count=1 conv=fsync 2>&1 || true"
    )
    frozen = cluster.fault("freeze", "host-2", program="kubelet")
    lost = {"status": {"conditions": [{"type": "Ready", "status": "Unknown"}]}}  # as after the grace period
    cluster.kubectl("patch", "node/host-2", "--subresource=status", "-p", json.dumps(lost))
    assert ceph.blocklist().keys() == set()
    cluster.kubectl("taint", "node", "host-2", OUT_OF_SERVICE)
    start_pod(cluster, "host-1")
    assert [client.partition(":")[0] for client in ceph.blocklist()] == [HOSTS["host-2"]]
    assert any(error in cluster.shell("host-2", write) for error in ("Input/output error", "Read-only file system"))
    assert cluster.exec("host-1", "cat", "/data/file").stdout == "acknowledged\n"

    cluster.kubectl("taint", "node", "host-2", f"{OUT_OF_SERVICE}-")
    frozen.heal()
    notes = "find /var/lib/moorings-csi/ceph -name '*.json' -o -name '*.ended'"
    cluster.wait_for("the old node to unmap", lambda: [name[-6:] for name in cluster.shell("host-2", notes).split()] == [".ended"], 300)
    delete_claim(cluster)
    assert ceph.images() == []


def shares_a_directory(cluster, ceph):
    install(cluster, ceph, "cephfs")
    cluster.apply(CLAIM.format(mode="ReadWriteMany", backend="cephfs"))
    for host in HOSTS:
        start_pod(cluster, host)
    cluster.exec("host-1", "sh", "-c", "echo shared > /data/file")
    assert cluster.exec("host-2", "cat", "/data/file").stdout == "shared\n"
    grow(cluster, "host-2")
    delete_claim(cluster)
