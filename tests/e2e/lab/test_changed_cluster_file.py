"""A cluster file that is changed while its lab runs: `moorings up -f FILE` brings the lab to it under pods that run on."""

import socket
import ssl

import pytest
import yaml

pytestmark = pytest.mark.lab

BEFORE = """
storage: [{name: local, default: true, parameters: {fsType: ext4}}]
lab: {nodes: [{name: server, roles: [server]}, {name: node-1, ports: [PORT], labels: {zone: a, rack: "1"}}]}
"""
AFTER = """
server: {audit: {enabled: false}}
services: {dns: {allowMetricsFrom: [192.0.2.0/24]}}
storage:
- {name: local, parameters: {fsType: ext4}}
- {name: plain, backend: hostpath, default: true}
lab: {nodes: [{name: server, roles: [server]}, {name: node-1, ports: [PORT], labels: {zone: b}}]}
"""
POD = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: writer}
spec:
  terminationGracePeriodSeconds: 0
  containers:
  - {name: main, image: "moorings.dev/busybox:1", command: [sleep, "1000"], volumeMounts: [{name: data, mountPath: /data}]}
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
"""


@pytest.fixture
def free_ports():
    """Two ports of this machine that nobody has."""
    with socket.create_server(("127.0.0.1", 0)) as one, socket.create_server(("127.0.0.1", 0)) as other:
        found = one.getsockname()[1], other.getsockname()[1]
    return found


def test_a_lab_follows_its_changed_file_and_its_pods_run_on(make_lab, tmp_path, free_ports):
    old, new = free_ports
    lab = make_lab(BEFORE.replace("PORT", f'"{old}:10250"'))
    assert "CERTIFICATE" in ssl.get_server_certificate(("127.0.0.1", old)), "that of the node's agent"
    first = lab.get("node", "node-1")["metadata"]["uid"]
    lab.kubectl("run", "steady", "--image=moorings.dev/busybox:1", "--restart=Never", "--", "sleep", "1000")
    lab.wait_ready("steady")
    started = lab.get("pod", "steady")["status"]["containerStatuses"][0]["state"]["running"]["startedAt"]
    file = tmp_path / "after.yaml"
    after = AFTER.replace("PORT", f'"{new}:10250"')
    file.write_text(after)

    shown = lab.moorings("diff", "-f", str(file), check=False)
    assert shown.returncode == 1
    assert "lab.nodes[node-1].labels.zone a -> b live" in " ".join(shown.stdout.split())
    lab.moorings("up", "-f", str(file))
    assert lab.moorings("diff", "-f", str(file)).stdout == ""
    assert "CERTIFICATE" in ssl.get_server_certificate(("127.0.0.1", new))
    with pytest.raises(ConnectionRefusedError):
        ssl.get_server_certificate(("127.0.0.1", old))

    node = lab.get("node", "node-1")["metadata"]
    assert (node["uid"], node["labels"]["zone"], node["labels"].get("rack")) == (first, "b", None)
    config = yaml.safe_load(lab.get("configmap", "moorings", "-n", "kube-system")["data"]["cluster.yaml"])
    assert [storage["name"] for storage in config["storage"]] == ["local", "plain"]
    lab.apply(POD)
    lab.wait_ready("writer")
    assert lab.get("pvc", "data")["spec"]["storageClassName"] == "plain"
    assert lab.get("pod", "steady")["status"]["containerStatuses"][0]["state"]["running"]["startedAt"] == started

    file.write_text(after.replace("zone: b", "zone: c") + "network: {nodePrefix: 25}\n")
    refused = lab.moorings("up", "-f", str(file), check=False)
    assert refused.returncode == 1
    assert "network.nodePrefix: 24 -> 25: only in a new lab" in refused.stderr
    assert lab.get("node", "node-1")["metadata"]["labels"]["zone"] == "b", "nothing was changed"
