"""A cluster in a GCE-like cloud, with two machines of an office behind one NAT. The tests build on each other."""

import itertools
import json

import pytest

from moorings_core.base.component_helpers.probe_pods import LAB_IMAGE
from moorings_labs.pytest_plugin import temporary_lab
from tests.e2e.netlab import behind_nat

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.timeout(600)]
OFFICE = ("office-1", "office-2")
NODES = ("cloud-1", *OFFICE)
SECTIONS = {
    "network": {"backend": "vxlan"},
    "storage": [{"name": "disks", "backend": "gce", "default": True}, {"name": "local", "backend": "image"}],
    "lab": {
        "profile": "default",
        "sites": [{"name": "office", "nat": True}],
        "nodes": [{"name": "cloud-1", "roles": ["server", "node"]}, *({"name": name, "switches": ["office"]} for name in OFFICE)],
    },
}
DATABASE = f"""
apiVersion: apps/v1
kind: StatefulSet
metadata: {{name: db}}
spec:
  selector: {{matchLabels: {{app: db}}}}
  template:
    metadata: {{labels: {{app: db}}}}
    spec:
      terminationGracePeriodSeconds: 0
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - {{weight: 100, preference: {{matchExpressions: [{{key: moorings.dev/site, operator: Exists}}]}}}}
      containers: [{{name: db, image: "{LAB_IMAGE}", command: [sleep, "9999"], volumeMounts: [{{name: data, mountPath: /data}}]}}]
  volumeClaimTemplates:
  - metadata: {{name: data}}
    spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 1Gi}}}}}}
"""


@pytest.fixture(scope="module")
def lab(request):
    with temporary_lab(SECTIONS, request, like="gce", flags=["--wait", "240"]) as lab:
        behind_nat.start_web(lab, *NODES)
        yield lab


def test_the_cloud_has_only_its_own_machine(lab):
    assert set(lab.cloud()["instances"]) == {"cloud-1"}
    assert lab.get("node", "cloud-1")["spec"]["providerID"].startswith("gce://")
    for name in OFFICE:
        node = lab.get("node", name)
        assert node["metadata"]["labels"]["moorings.dev/site"] == "office"
        assert not {"providerID", "taints"} & node["spec"].keys()


def test_streams_and_webhooks_work_while_vxlan_says_that_it_cannot_cross_the_nat(lab):
    assert len({behind_nat.nat_address(lab, node) for node in OFFICE}) == 1
    for node in OFFICE:
        behind_nat.check_streams(lab, node)
        lab.wait_for("a report", lambda node=node: "vxlan can't cross" in behind_nat.reported_problems(lab, node))
    assert "NAT" not in behind_nat.reported_problems(lab, "cloud-1")
    for name, host_network in (("in-pod", False), ("on-host", True)):
        behind_nat.start_webhook(lab, name, "office-2", host_network=host_network)
        behind_nat.check_webhook(lab, name, "office-2")


def test_after_a_swap_to_wireguard_all_pods_reach_each_other_and_the_api(lab):
    lab.moorings("swap", "network", "wireguard", timeout=240)
    for source, target in itertools.permutations(NODES, 2):
        answer = lab.exec(f"web-{source}", "timeout", "30", "wget", "-qO-", f"http://{lab.pod_ip(f'web-{target}')}:8080/")
        assert answer.stdout == f"web-{target}\n"
    lab.exec("web-office-1", "sh", "-c", "timeout 30 nc kubernetes.default.svc.cluster.local 443 < /dev/null")
    lab.wait_for("no report", lambda: "NAT" not in behind_nat.reported_problems(lab, "office-1"))


def test_a_stateful_set_moves_with_its_data_to_the_office_and_back(lab):
    lab.apply(DATABASE)
    lab.kubectl("rollout", "status", "statefulset/db", "--timeout=120s", timeout=130)
    assert lab.get("pod", "db-0")["spec"]["nodeName"] == "cloud-1", "it prefers the office, which can't have the cloud's disks"
    lab.exec("db-0", "sh", "-c", "head -c 4000000 /dev/urandom > /data/rows")
    for node, storage_class in (("office-1", "local"), ("cloud-1", "disks")):
        checksum = lab.exec("db-0", "sh", "-c", "date >> /data/rows; sha256sum /data/rows").stdout
        lab.moorings("volume", "move", "data-db-0", "--class", storage_class, "--node", node, "--allow-local-volumes", timeout=300)
        assert lab.get("pod", "db-0")["spec"]["nodeName"] == node
        assert lab.exec("db-0", "sha256sum", "/data/rows").stdout == checksum


def test_the_clouds_load_balancer_reaches_a_pod_in_the_office(lab):
    spec = {"type": "LoadBalancer", "selector": {"app": "web-office-1"}, "ports": [{"port": 80, "targetPort": 8080}]}
    lab.apply(json.dumps({"apiVersion": "v1", "kind": "Service", "metadata": {"name": "web"}, "spec": spec}))
    address = lab.wait_for("an address", lambda: lab.get("service", "web")["status"]["loadBalancer"]["ingress"][0]["ip"], timeout=120)
    assert lab.wait_for("an answer", lambda: lab.fetch(address), timeout=60).strip() == "web-office-1"
