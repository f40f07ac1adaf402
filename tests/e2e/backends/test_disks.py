"""A StatefulSet on disks that are attached to machines: its pod moves to another node with its data.

The cloud is the double `tests.support.file_disks`, a package that is not ours: it brings port and backend by entry points,
as any author's would.
"""

import pytest

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]
FILE = """
storage: [{{name: disks, backend: files, default: true, parameters: {{root: {root}, appears: 0.2, speed: slow}}}}]
lab:
  profile: fast
  nodes:
  - {{name: server, roles: [server]}}
  - {{count: 2}}
"""
SET = """
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      terminationGracePeriodSeconds: 0
      containers:
      - name: main
        image: moorings.dev/busybox:1
        command: [sh, -c, "hostname >> /data/starts && sync && sleep 3600"]
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
"""


def home(lab):
    return lab.get("pod", "db-0")["spec"].get("nodeName")


def starts(lab):
    return lab.exec("db-0", "sh", "-c", "wc -l < /data/starts").stdout.strip()


def test_a_pod_of_a_stateful_set_moves_to_another_node_with_its_disk(installed_file_disks, make_lab, tmp_path, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(installed_file_disks))
    lab = make_lab(FILE.format(root=tmp_path / "cloud"))
    lab.apply(SET)
    for node in ("node-1", "node-2"):  # what a cloud's controller does; drivers wait for it
        lab.kubectl("patch", "node", node, "-p", f'{{"spec": {{"providerID": "files:///z1/{node}"}}}}')
    lab.wait_for("the pod on a node", lambda: home(lab))
    lab.wait_ready("db-0")
    first, claim = home(lab), lab.get("pvc", "data-db-0")
    volume = lab.get("pv", claim["spec"]["volumeName"])
    (term,) = volume["spec"]["nodeAffinity"]["required"]["nodeSelectorTerms"]
    assert term["matchExpressions"] == [{"key": "topology.kubernetes.io/zone", "operator": "In", "values": ["z1"]}]
    assert lab.get("node", first)["metadata"]["labels"]["topology.kubernetes.io/zone"] == "z1"
    lab.wait_for("the first pod has written", lambda: starts(lab) == "1")
    lab.kubectl("cordon", first)
    lab.delete("pod", "db-0")
    lab.wait_for("the pod on the other node", lambda: home(lab) not in (None, first))
    lab.wait_ready("db-0")
    lab.wait_for("what both pods have written is there", lambda: starts(lab) == "2")
    lab.delete("statefulset", "db")
    lab.delete("pvc", "data-db-0")
    lab.wait_for("no disk is left", lambda: not list((tmp_path / "cloud" / "data").iterdir()))
