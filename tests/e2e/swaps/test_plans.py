"""Losses are named before a change, and a change that harms a real workload does not count as done."""

import os
import pty
import subprocess
import sys
from contextlib import suppress

import pytest
import yaml

from moorings_testing import claim, config_map, deployment, pod
from tests.e2e.lab import places
from tests.support.picky_pod import PICKY_POD

pytestmark = [pytest.mark.lab, pytest.mark.timeout(400)]
IMAGE = "moorings.dev/busybox:1"
FILE = {
    "cloud": {"backend": "metal"},
    "storage": [{"name": "local", "backend": "hostpath", "default": True}],
    "services": {"dns": {"hosts": {"db.example": ["192.0.2.9"]}}},
    "lab": {"profile": "default", "nodes": [{"name": "server", "roles": ["server"]}, {"name": "node-1"}, {"name": "node-2"}]},
}
SNAPSHOT = """
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata: {name: copies}
driver: hostpath.csi.moorings.dev
deletionPolicy: Delete
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata: {name: nightly}
spec: {volumeSnapshotClassName: copies, source: {persistentVolumeClaimName: data}}
"""


@pytest.fixture
def own(make_lab):
    return make_lab(yaml.safe_dump(FILE))


def deploy(lab, container, **spec):
    app = deployment("app")
    template = pod(image=IMAGE, container={"command": ["sleep", "1000"], **container}, terminationGracePeriodSeconds=1, **spec)
    app["spec"]["template"]["spec"] = template["spec"]
    lab.apply(yaml.safe_dump(app))
    lab.kubectl("rollout", "status", "deployment/app", "--timeout=60s")


def answer_at_terminal(lab, answer, *words, meanwhile=lambda: None):
    keyboard, terminal = pty.openpty()
    with open(keyboard, "r+b", buffering=0) as user:
        command = [sys.executable, "-m", "moorings_core.cli", *words, lab.name]
        with subprocess.Popen(command, stdin=terminal, stdout=terminal, stderr=terminal) as process:
            os.close(terminal)
            screen = b""
            while b"[y/N]" not in screen:
                screen += user.read(4096)
            meanwhile()
            user.write(answer)
            with suppress(OSError):  # EIO, once the command has closed the terminal
                while more := user.read(4096):
                    screen += more
            return process.wait(), screen.decode()


def test_a_file_without_its_cloud_names_the_addresses_and_asks(own, tmp_path):
    def addresses():
        return own.get("service", "shop")["status"]["loadBalancer"].get("ingress")

    own.kubectl("create", "service", "loadbalancer", "shop", "--tcp=80")
    loss = f"you lose: the addresses of default/shop ({own.wait_for('an address', addresses)[0]['ip']})"
    file = tmp_path / "cluster.yaml"
    file.write_text(yaml.safe_dump({name: section for name, section in FILE.items() if name != "cloud"}))
    for words in (["diff", f"-f{file}"], ["apply", f"-f{file}", "--dry-run"], ["swap", "cloud", "none", "--dry-run"]):
        assert loss in own.moorings(*words, check=False).stdout
    code, screen = answer_at_terminal(own, b"\n", "apply", f"-f{file}")
    assert code == 1 and loss in screen
    assert addresses() and not own.get("backendswaps")["items"]
    assert answer_at_terminal(own, b"y\n", "apply", f"-f{file}")[0] == 0
    assert not addresses()


def test_a_swap_that_passes_its_probes_but_breaks_an_application_is_rolled_back(own):
    lookup = {"command": ["sh", "-c", "timeout 2 nslookup -type=a db.example. | grep -q 192.0.2.9"]}
    deploy(own, {"readinessProbe": {"exec": lookup, "periodSeconds": 3, "timeoutSeconds": 3}})
    result = own.moorings("swap", "dns", "builtin", "--host", "db.example=192.0.2.10", "--timeout", "20", check=False, timeout=200)
    assert result.returncode == 1
    assert "Deployment default/app has 0 of 1 pods Ready" in result.stderr and "rolled back" in result.stderr
    own.kubectl("rollout", "status", "deployment/app", "--timeout=60s")


def test_a_node_stays_if_its_pods_do_not_start_elsewhere(own):
    own.apply(yaml.safe_dump(config_map("settings")))
    deploy(own, {"envFrom": [{"configMapRef": {"name": "settings"}}]})
    node = own.get("pods")["items"][0]["spec"]["nodeName"]
    own.delete("configmap", "settings")
    for _ in range(2):  # the second run must not take the harm of the first as its baseline
        result = own.moorings("node", "remove", node, "--wait", "10", check=False)
        assert result.returncode == 1
        assert f"{node} was not removed" in result.stderr and "Deployment default/app has 0 of 1 pods Ready" in result.stderr
    assert not own.get("node", node)["spec"].get("unschedulable")

    own.apply(yaml.safe_dump(config_map("settings")))
    other = own.get("pods")["items"][0]["spec"]["nodeName"]
    own.kubectl("cordon", node)
    own.kubectl("scale", "deployment/app", "--replicas=2")
    own.kubectl("rollout", "status", "deployment/app", "--timeout=120s")
    own.kubectl("uncordon", node)
    own.delete("configmap", "settings")
    for reason in ("it is the last Ready replica", "you would lose the last Ready replicas"):
        assert reason in own.moorings("node", "remove", other, "--wait", "15", check=False).stderr
        assert own.get("deployment", "app")["status"]["readyReplicas"] == 1


def test_a_snapshot_keeps_its_node_but_a_spread_over_nodes_does_not(own):
    spread = {"maxSkew": 1, "topologyKey": "kubernetes.io/hostname", "whenUnsatisfiable": "DoNotSchedule"}
    deploy(own, {}, topologySpreadConstraints=[spread | {"labelSelector": {"matchLabels": {"app": "app"}}}])
    own.kubectl("scale", "deployment/app", "--replicas=2")
    own.apply(yaml.safe_dump(claim("data", size="64Mi", metadata={"annotations": {"volume.kubernetes.io/selected-node": "node-2"}})))
    own.apply(SNAPSHOT)
    own.kubectl("wait", "volumesnapshot/nightly", "--for=jsonpath={.status.readyToUse}=true", "--timeout=60s")
    own.kubectl("rollout", "status", "deployment/app", "--timeout=60s")
    assert "default/nightly (a snapshot on node-2)" in own.moorings("node", "remove", "node-2", check=False).stderr
    own.moorings("node", "remove", "node-2", "--allow-data-loss")
    assert [(item["spec"]["nodeName"], item["status"]["phase"]) for item in own.get("pods")["items"]] == [("node-1", "Running")] * 2


def test_an_eviction_threshold_that_is_met_already_is_refused(own, tmp_path):
    file = tmp_path / "cluster.yaml"
    file.write_text(yaml.safe_dump(FILE | {"kubelet": {"evictionHard": {"memory.available": "5000Gi"}}}))
    assert "memory.available can never be 5000Gi on node-1" in own.moorings("apply", f"-f{file}", check=False).stderr
    file.write_text(yaml.safe_dump(FILE | {"kubelet": {"evictionHard": {"memory.available": "99.99%"}}}))
    refusal = own.moorings("apply", f"-f{file}", check=False).stderr
    assert "you would lose pods on the nodes node-1 (memory.available)" in refusal and "nothing was changed" in refusal
    own.moorings("apply", f"-f{file}", "--skip-health-check")
    own.kubectl("wait", "node/node-1", "--for=condition=MemoryPressure", "--timeout=60s")
    file.write_text(yaml.safe_dump(FILE))
    assert "node-1: back after" in own.moorings("apply", f"-f{file}").stderr


def test_a_setting_that_turns_harmful_after_the_plan_reaches_only_the_first_agent(make_lab, tmp_path):
    nodes = [{"name": "server", "roles": ["server"]}, {"name": "node-1", "disk": "1Gi"}, {"name": "node-2"}]
    before = {"storage": [], "server": {"audit": {"enabled": True}}, "lab": FILE["lab"] | {"nodes": nodes}}
    lab = make_lab(yaml.safe_dump(before))
    file = tmp_path / "cluster.yaml"
    # The lost audit log makes the command ask.
    changes = {"server": {"audit": {"enabled": False}}, "kubelet": {"evictionHard": {"nodefs.available": "400Mi"}}}
    file.write_text(yaml.safe_dump(before | changes))

    def fill_the_disk():
        lab.node("node-1", "fallocate", "-l", "700M", str(places.layout(lab).node_root("node-1") / "ballast"))

    words = ("apply", f"-f{file}", "--timeout", "25")
    first = answer_at_terminal(lab, b"y\n", *words, meanwhile=fill_the_disk)
    second = lab.moorings(*words, check=False, timeout=200)
    for code, output in (first, (second.returncode, second.stderr)):
        assert code == 1
        assert "node-1 is not well since its restart" in output and "DiskPressure" in output
        assert "node-2: restarting" not in output
    file.write_text(yaml.safe_dump(before))
    assert "node-1: back after" in lab.moorings("apply", f"-f{file}").stderr


def stop_an_apply_and_break_a_pod(own, tmp_path):
    own.apply(PICKY_POD)
    own.kubectl("wait", "pod/picky", "--for=condition=Ready", "--timeout=60s")
    file = tmp_path / "cluster.yaml"
    file.write_text(yaml.safe_dump(FILE | {"kubelet": {"containerLogMaxSize": "1Mi"}}))
    command = [sys.executable, "-m", "moorings_core.cli", "apply", f"-f{file}", own.name]
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as first:
        assert any("node-1: restarting" in line for line in first.stderr)
        first.kill()
    own.wait_for("the pod's agent", lambda: own.kubectl("exec", "picky", "--", "touch", "/broken"), timeout=60)
    own.kubectl("wait", "pod/picky", "--for=condition=Ready=false", "--timeout=60s")
    return file


def test_a_repeated_apply_waits_for_the_workloads_that_the_first_began_with(own, tmp_path):
    file = stop_an_apply_and_break_a_pod(own, tmp_path)
    result = own.moorings("apply", f"-f{file}", "--timeout", "25", check=False, timeout=200)
    assert result.returncode == 1
    assert "not healthy again after the restarts of an earlier apply: Pod default/picky" in result.stderr
    assert "node-2: restarting" not in result.stderr
    assert "node-2: back after" in own.moorings("apply", f"-f{file}", "--skip-health-check").stderr
    assert "health-before" not in own.kubectl("get", "configmaps", "-n", "kube-system").stdout


def test_a_network_swap_is_refused_if_the_only_peer_is_down(make_lab):
    lab = make_lab(yaml.safe_dump({"storage": [], "lab": FILE["lab"] | {"profile": "fast"}}))
    deploy(lab, {}, nodeName="node-2", tolerations=[{"operator": "Exists"}])
    lab.moorings("node", "poweroff", "node-2")
    lab.kubectl("wait", "node/node-2", "--for=condition=Ready=Unknown", "--timeout=60s")
    assert "you lose: the traffic to the pods of node-2" in lab.moorings("swap", "network", "routed", "--dry-run").stdout
    result = lab.moorings("swap", "network", "routed", "--timeout=2m", check=False, timeout=200)
    assert result.returncode == 1
    assert "not Ready: node-2" in result.stderr and "--skip-probes" in result.stderr
    lab.moorings("swap", "network", "routed", "--skip-probes")


def test_a_corrected_file_waits_for_the_workloads_that_the_first_began_with(own, tmp_path):
    file = stop_an_apply_and_break_a_pod(own, tmp_path)
    file.write_text(yaml.safe_dump(FILE))
    result = own.moorings("apply", f"-f{file}", "--timeout", "25", check=False, timeout=200)
    assert result.returncode == 1
    assert "after the restarts of this apply and an earlier one: Pod default/picky" in result.stderr
