"""Faults reach the pods and programs of a cluster that `cluster create` has put on a lab's hosts."""

import pytest

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]
FILE = "{metadata: {name: one}, storage: [], machines: {hosts: [{name: host-1, address: 192.0.2.11, roles: [server, node]}]}}"


def test_pods_and_programs_are_targets(make_lab, tmp_path):
    (tmp_path / "metal.yaml").write_text(FILE)
    lab = make_lab(FILE, like="metal")
    assert "has no cluster of its own" in lab.moorings("fault", "kill", "deploy/web", check=False).stderr
    created = lab.client("moorings", "cluster", "create", "-f", str(tmp_path / "metal.yaml"), "--yes")
    kubectl = ("kubectl", "--kubeconfig=" + (created.stdout + created.stderr).rpartition("KUBECONFIG=")[2].split()[0])
    lab.client(*kubectl, "create", "deployment", "web", "--image=moorings.dev/busybox:1", "--", "httpd", "-f", "-h", "/etc")
    lab.client(*kubectl, "rollout", "status", "deployment/web")
    address = lab.client(*kubectl, "get", "pods", "-o=jsonpath={.items[0].status.podIP}").stdout

    def answers():
        fetch = ("timeout", "2", "busybox", "wget", "-qO-", f"{address}/hostname")
        return lab.moorings("exec", "host-1", "--", *fetch, check=False).stdout.startswith("web-")

    for kind in ("partition", "freeze"):
        assert answers()
        with lab.fault(kind, "deploy/web"):
            assert not answers()
    lab.client(*kubectl, "expose", "deployment/web", "--port=80")
    lab.client(*kubectl, "run", "caller", "--image=moorings.dev/busybox:1", "--", "sleep", "1d")

    def is_served():
        return lab.client(*kubectl, "exec", "caller", "--", "wget", "-qO-", "-T2", "web/hostname", check=False).returncode == 0

    lab.wait_for("the Service", is_served)
    for kind, target, options in (("partition", "pod/caller", {"peer": "svc/web"}), ("reject", "svc/web", {})):
        with lab.fault(kind, target, **options):
            assert not is_served()
        assert is_served()
    lab.client(*kubectl, "delete", "pod/caller", "--now")
    lab.fault("kill", "app=web")
    lab.client(*kubectl, "wait", "pods", "--all", "--for=jsonpath={.status.containerStatuses[0].restartCount}=1")
    with lab.fault("freeze", "host-1", program="server"):
        assert lab.client(*kubectl, "get", "nodes", "--request-timeout=2s", check=False).returncode
    lab.fault("kill", "host-1", program="containerd")
    lab.wait_for("the pod", answers)
