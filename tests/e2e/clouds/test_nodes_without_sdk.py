"""Cloud disks on nodes that can neither import the cloud's SDK nor reach its API."""

import socket
import sys

import pytest

from moorings_labs import layout
from moorings_labs.node.platform_environment import API_PORT
from tests.e2e.backends.test_disks import SET, starts
from tests.support.volume_scan import scan

from .platforms import TWO_NODES

NODES = ("node-1", "node-2")
pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.timeout(400)]
NO_SDK = """
import socket, sys

class NoSdk:
    def find_spec(name, path=None, target=None):
        is_sdk = name in ("google.cloud", "google.auth", "google.api_core", "boto3", "botocore")
        if is_sdk and socket.gethostname() not in ("server", {machine!r}):
            raise ModuleNotFoundError(name)

sys.meta_path.insert(0, NoSdk)
"""
SNAPSHOT = """
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata: {{name: disks}}
driver: {driver}
deletionPolicy: Delete
---
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshot
metadata: {{name: copy}}
spec: {{volumeSnapshotClassName: disks, source: {{persistentVolumeClaimName: data-db-0}}}}
"""


@pytest.mark.parametrize("like", ["gce", "aws"])
def test_the_server_makes_attaches_snapshots_and_deletes_disks(like, make_lab, tmp_path, monkeypatch):
    (tmp_path / "site").mkdir()
    (tmp_path / "site/sitecustomize.py").write_text(NO_SDK.format(machine=socket.gethostname()))
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site"))
    lab = make_lab({"network": {"backend": "vxlan"}, "lab": TWO_NODES}, like=like)
    before = lab.cloud()["resources"]
    rule = f"ip daddr {layout.find(lab.name).address(1)} tcp dport {{ 443, {API_PORT} }} counter reject"
    for node in NODES:
        lab.node(node, "nft", f"add table ip closed {{ chain out {{ type filter hook output priority 0; {rule}; }}; }}")
        assert "ModuleNotFoundError" in lab.node(node, "sh", "-c", f"{sys.executable} -c 'import boto3' 2>&1 || true")
    lab.apply(SET)
    lab.wait_ready("db-0", timeout=150)
    assert starts(lab) == "1"
    (found,) = lab.wait_for("its claim is recorded", lambda: [each for each in scan(lab, "server")["volumes"] if each["claim"]], timeout=90)
    assert (found["claim"], found["state"]) == ("data-db-0", "current")
    (live,) = lab.get("pv")["items"]
    for field in ("csi", "capacity", "nodeAffinity", "storageClassName"):
        assert found["persistentVolume"]["spec"][field] == live["spec"][field]
    lab.apply(SNAPSHOT.format(driver=f"{like}.csi.moorings.dev"))
    lab.kubectl("wait", "volumesnapshot/copy", "--for=jsonpath={.status.readyToUse}=true", "--timeout=80s")
    lab.kubectl("delete", "statefulset/db", "volumesnapshot/copy", "pvc/data-db-0")
    lab.wait_for(
        "nothing in the cloud", lambda: lab.cloud()["resources"] == before and not lab.get("volumesnapshotcontents")["items"], timeout=90
    )
    for node in NODES:
        assert "packets 0 " in lab.node(node, "nft", "list table ip closed")
