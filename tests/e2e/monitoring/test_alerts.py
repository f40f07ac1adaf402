"""Each alert is silent in a healthy lab, fires under a fault that `cluster status` names too, and resolves afterwards."""

import json
import math

import pytest
import yaml

from moorings_labs.pytest_plugin import temporary_lab

from . import faults
from .prometheus import FILES, scraping

pytestmark = [pytest.mark.slow, pytest.mark.timeout(420)]
SECONDS = 120
CLUSTER = """
cloud: {{backend: metal}}
server: {{backups: {{to: {backups}, every: 20s}}}}
storage:
- {{name: local, backend: image, default: true}}
- {{name: safe, backend: ceph}}
- {{name: shared, backend: cephfs}}
lab:
  mounts: [{{hostPath: {outside}, nodePath: /outside}}]
  racks: {{count: 1, spines: 1, nodes: 1}}
"""
WORKLOAD = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: NAME}
spec: {storageClassName: NAME, accessModes: [ReadWriteOnce], resources: {requests: {storage: 64Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: NAME}
spec:
  terminationGracePeriodSeconds: 0
  tolerations: [{operator: Exists}]
  containers: [{name: main, image: "moorings.dev/busybox:1", command: [sleep, "3600"], volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: NAME}}]
"""
CASES = [
    (faults.address_outside_pools, "MooringsNetworkFailing", {"addresses": "no address for the Service default/web"}),
    (faults.blocked_bgp, "MooringsNetworkFailing", {"bgp": "node-1: bgp: no session with"}),
    (faults.refused_move, "MooringsChangeFailed", {"moves": "the move of default/local has failed"}),
    (faults.full_volume, "MooringsVolumeFull", {"full volumes": "claim default/local has less than"}),
    (faults.read_only_backups, "MooringsBackupFailing", {"backups": f"backup to {faults.BACKUPS} failed"}),
    (faults.foreign_cni_plugin, "MooringsComponentFailing", {"components": "new pods get another CNI plugin"}),
    (faults.frozen_agent, "MooringsNodeUnhealthy", {"nodes": "node-1 is not Ready"}),
    (faults.ceph_off, "MooringsStorageFailing", {"storage": "no monitor of Ceph answers", "volumes": "claim default/shared"}),
    (faults.full_store, "MooringsControlPlaneFailing", {"store": "is not ready"}),
    (faults.short_certificate, "MooringsCertificateExpiring", {"certificates": "the next to expire is agent-client.crt"}),
]
"""A fault, its alert, and what the status says for each topic"""
UNKNOWN = "MooringsHealthUnknown"
UNREACHABLE = "MooringsAgentUnreachable"


@pytest.fixture(scope="module")
def lab(tmp_path_factory, request):
    with temporary_lab(CLUSTER.format(backups=faults.BACKUPS, outside=tmp_path_factory.mktemp("outside")), request) as lab:
        for name in ("local", "shared"):
            lab.apply(WORKLOAD.replace("NAME", name))
        lab.wait_ready("local", "shared", timeout=SECONDS)
        yield lab


@pytest.fixture(scope="module")
def prometheus(lab, tmp_path_factory):
    with scraping(lab, tmp_path_factory.mktemp("prometheus")) as prometheus:
        await_health(lab, prometheus)
        yield prometheus


def await_health(lab, prometheus):
    """Alerts also end while a server restarts, so silence alone is not enough."""
    no_problems = "sum(moorings_health_problems) == 0 unless on () ALERTS"
    lab.wait_for("no problem and no alert", lambda: prometheus.query(no_problems), SECONDS)
    lab.moorings("cluster", "status")


def test_no_component_fails_during_a_normal_start(lab, prometheus):
    events = lab.get("events", "-A", "--field-selector", "reason=ComponentFailed")["items"]
    assert [event["message"] for event in events] == []


def test_every_query_of_the_dashboard_returns_data(lab, prometheus):
    panels = json.loads((FILES / "dashboard.json").read_text())["panels"]
    for query in (target["expr"] for panel in panels for target in panel["targets"]):
        lab.wait_for(query, lambda query=query: any(math.isfinite(float(each["value"][1])) for each in prometheus.query(query)))


@pytest.mark.parametrize(("fault", "alert", "texts"), CASES, ids=[fault.__name__ for fault, _, _ in CASES])
def test_an_alert_fires_and_resolves(lab, prometheus, fault, alert, texts):
    expected = {(alert, topic) for topic in texts}
    assert prometheus.firing() <= {(UNREACHABLE, None)}  # on a busy machine, a scrape can exceed the test's two seconds
    with fault(lab):
        lab.wait_for(alert, lambda: expected <= prometheus.firing(), SECONDS)
        status = lab.moorings("cluster", "status", check=False)
    await_health(lab, prometheus)
    assert status.returncode == 1
    for text in texts.values():
        assert any(line.startswith("!") and text in line for line in status.stdout.splitlines()), status.stdout


def test_a_ready_node_with_a_closed_port_is_noticed(lab, prometheus):
    with lab.fault("partition", "node-1", port=10250):
        lab.wait_for(UNREACHABLE, lambda: (UNREACHABLE, None) in prometheus.firing(), SECONDS)
    await_health(lab, prometheus)


def test_a_silent_server_is_not_taken_for_healthy(lab, prometheus):
    with faults.frozen_server(lab):
        lab.wait_for(UNKNOWN, lambda: (UNKNOWN, None) in prometheus.firing(), SECONDS)
    lab.wait_for(f"the end of {UNKNOWN}", lambda: (UNKNOWN, None) not in prometheus.firing(), SECONDS)


def test_every_alert_has_a_fault():
    (group,) = yaml.safe_load((FILES / "alerts.yaml").read_text())["groups"]
    assert {rule["alert"] for rule in group["rules"]} == {UNKNOWN, UNREACHABLE, *(alert for _, alert, _ in CASES)}
