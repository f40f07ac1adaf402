"""The chart on the labels, taints and paths of kubeadm, k3s and RKE2, and its labels for SELinux.

Sources: k3s, pkg/agent/config/config.go and issue 1358; RKE2's manual, "High Availability" and "CLI Tools";
csi-driver-host-path, issue 32.
"""

import pytest

from moorings_core.base.component_helpers.node_affinity import is_selected
from moorings_core.base.component_helpers.tolerations import Tolerations

from .images import render
from .test_templates import GCE, MONITORS, NETWORK, storage

CONTROL_PLANE = "node-role.kubernetes.io/control-plane"
REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
K3S_OR_RKE2 = ("--api-versions=k3s.cattle.io/v1",)
SERVER_TAINTS = [
    {"key": CONTROL_PLANE, "effect": "NoSchedule"},
    {"key": "CriticalAddonsOnly", "value": "true", "effect": "NoExecute"},
    {"key": "node-role.kubernetes.io/etcd", "effect": "NoExecute"},
]


def pods(values, *flags):
    workloads = (document for document in render(values, *flags) if document["kind"] in ("DaemonSet", "Deployment", "Job"))
    return {document["metadata"]["name"].removeprefix("moorings-"): document["spec"]["template"]["spec"] for document in workloads}


def fits(pod, labels):
    node = {"metadata": {"name": "server", "labels": {"kubernetes.io/os": "linux"} | labels}}
    return is_selected(pod["nodeSelector"], pod.get("affinity", {}).get("nodeAffinity", {}), node)


@pytest.mark.parametrize("value", ["", "true"])
def test_every_pod_fits_a_tainted_server(value):
    values = GCE | storage("gce") | {"cni": {"enabled": True}, "proxy": {"enabled": True}, "apiServer": {"host": "192.0.2.1"}}
    for name, pod in pods(values).items():
        assert fits(pod, {CONTROL_PLANE: value}), name
        assert fits(pod, {}) == (name != "cloud"), name
        assert all(map(Tolerations(pod["tolerations"]).cover, SERVER_TAINTS)), name


def test_the_users_own_placement_still_counts():
    terms = [{"matchExpressions": [{"key": key, "operator": "Exists"}]} for key in "ab"]
    placement = {"nodeSelector": {"c": "1"}, "affinity": {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": terms}}}}
    pod = pods(GCE | {"cloudController": {"enabled": True} | placement})["cloud"]
    labels = {CONTROL_PLANE: "true", "b": "", "c": "1"}
    assert fits(pod, labels)
    for missing in labels:
        assert not fits(pod, {key: value for key, value in labels.items() if key != missing})
    assert fits(pods(GCE | {"cloudController": {"enabled": True, "nodeSelector": None}})["cloud"], {})


@pytest.mark.parametrize(
    ("flags", "cni", "directory"),
    [
        ((), {}, "/run/containerd"),
        (K3S_OR_RKE2, {}, "/run/k3s/containerd"),
        (K3S_OR_RKE2, {"runtimeSocket": "/run/containerd/containerd.sock"}, "/run/containerd"),
    ],
)
def test_the_runtime_socket_is_the_distributions(flags, cni, directory):
    pod = pods(NETWORK | {"cni": cni}, *flags)["cni"]
    [container] = pod["containers"]
    assert f"--runtime-socket={directory}/containerd.sock" in container["args"]
    assert directory in [mount["mountPath"] for mount in container["volumeMounts"]]
    assert directory in [volume["hostPath"]["path"] for volume in pod["volumes"]]


@pytest.mark.parametrize("values", [storage("image"), storage("nfs"), storage("aws"), storage("cephfs", **MONITORS)])
def test_exactly_the_sidecars_of_a_privileged_driver_get_its_selinux_type(values):
    [(driver, *sidecars)] = [pod["containers"] for pod in pods(values).values() if len(pod["containers"]) > 1]
    for sidecar in sidecars:
        context = sidecar["securityContext"]
        assert context.get("seLinuxOptions") == ({"type": "spc_t"} if driver["securityContext"]["privileged"] else None)
        assert context["capabilities"] == {"drop": ["ALL"]}


@pytest.mark.parametrize(("name", "options"), [("super_t", {"type": "super_t"}), ("", None)])
def test_the_selinux_type_can_be_changed(name, options):
    pod = pods({"cni": {"enabled": False}, "csi": {"enabled": True, "sidecarSELinuxType": name}})["csi"]
    assert pod["containers"][1]["securityContext"].get("seLinuxOptions") == options
