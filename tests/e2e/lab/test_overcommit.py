"""Over-commit with real pods: a reclaimed pod runs on what a guaranteed one leaves unused, and gives way to it."""

import pytest

from moorings_core.base.component_helpers.reclaimed import KEEP, MEMORY, MILLICPU
from moorings_core.base.values.quantity import to_int
from moorings_core.kubernetes.kubelet.cgroup_drivers import ROOT, is_unified

from . import places
from .pods_support import container, pod, room

pytestmark = pytest.mark.lab
NODE, KEPT = "node-1", {KEEP: "true"}
CLUSTER = """
kubelet: {overcommit: {enabled: true, initialDelay: 0s, halfLife: 1s}}
lab: {profile: fast, nodes: [{name: server, roles: [server]}, {name: node-1, cpu: 1, memory: 1Gi}]}
"""


def filling(name, limits, mebibytes=0):
    script = f"head -c {mebibytes}m /dev/zero > /memory/file; touch /up; exec sleep 3600"
    mounts, probe = [{"name": "m", "mountPath": "/memory"}], {"exec": {"command": ["ls", "/up"]}, "periodSeconds": 1}
    main = container(script=script, resources={"limits": limits}, volumeMounts=mounts, startupProbe=probe | {"failureThreshold": 60})
    return pod(name, main, volumes=[{"name": "m", "emptyDir": {"medium": "Memory"}}])


def millicpu_limit(lab, of):
    path = f"{places.layout(lab).cgroup}/{NODE}/kubepods/besteffort/pod{of['metadata']['uid']}"
    return int((ROOT / path / "cpu.max" if is_unified() else ROOT / "cpu" / path / "cpu.cfs_quota_us").read_text().split()[0]) // 100


def test_a_reclaimed_pod_runs_on_unused_requests_and_gives_way_when_they_are_used(make_lab):
    lab = make_lab(CLUSTER)

    def offered(name):
        return to_int(lab.get("node", NODE)["status"]["allocatable"].get(name, "0"))

    with room(lab) as pods:
        pods.apply(filling("reclaimed", {MILLICPU: "700", MEMORY: "500Mi"}, 400))
        pods.ready("reclaimed")
        pods.apply(filling("whole", {"cpu": "900m", "memory": "950Mi"}) | {"metadata": {"name": "whole", "annotations": KEPT}})
        pods.ready("whole")
        assert pods.events("whole", "FailedScheduling") == []
        assert "need the memory that was reclaimed" in pods.phase("reclaimed", "Failed")["status"]["message"]

        pods.kubectl("annotate", "pod", "whole", f"{KEEP}-")
        pods.apply(filling("second", {MILLICPU: "700", MEMORY: "500Mi"}, 400))
        pods.ready("second")
        lab.wait_for("its whole cpu", lambda: millicpu_limit(lab, pods.get("second")) == 700)

        pods.sh("whole", "timeout 60 sh -c 'while :; do :; done' > /dev/null 2>&1 & echo $! > /busy")
        lab.wait_for("it is throttled", lambda: millicpu_limit(lab, pods.get("second")) < 700)
        pods.sh("whole", "kill $(cat /busy)")
        assert pods.get("second")["status"]["phase"] == "Running"

        pods.sh("whole", "head -c 500m /dev/zero > /memory/file")
        assert pods.phase("second", "Failed")["status"]["reason"] == "Evicted"
        lab.wait_for("less is offered", lambda: offered(MEMORY) < 460 << 20)
        assert (pods.get("whole")["status"]["qosClass"], pods.status("whole")["restartCount"]) == ("Guaranteed", 0)
