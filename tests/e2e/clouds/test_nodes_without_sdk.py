"""Cloud disks on nodes that can neither import the cloud's SDK nor reach its API."""

import socket
import sys
from urllib.parse import urlsplit

import pytest
import yaml

from tests.cloud_labs.aws_like import AwsLike
from tests.cloud_labs.gce_like import GceLike
from tests.cloud_labs.place import place
from tests.e2e.backends.test_disks import SET, starts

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


@pytest.mark.parametrize("kind", [GceLike, AwsLike], ids=lambda kind: kind.name)
def test_the_server_makes_attaches_snapshots_and_deletes_disks(kind, tmp_path, monkeypatch):
    (tmp_path / "site").mkdir()
    (tmp_path / "site/sitecustomize.py").write_text(NO_SDK.format(machine=socket.gethostname()))
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site"))
    with place(kind, tmp_path) as found:
        lab = found.lab
        api = urlsplit(yaml.safe_load((tmp_path / "cluster.yaml").read_text())["cloud"]["parameters"]["endpoint"])
        rule = f"ip daddr {api.hostname} tcp dport {api.port} counter reject"
        for node in found.cloud.nodes:
            lab.node(node, "nft", f"add table ip closed {{ chain out {{ type filter hook output priority 0; {rule}; }}; }}")
            probe = f"PYTHONPATH={tmp_path / 'site'} {sys.executable} -c 'import boto3' 2>&1 || true"
            assert "ModuleNotFoundError" in lab.node(node, "sh", "-c", probe)
        lab.apply(SET)
        lab.wait_ready("db-0", timeout=150)
        assert starts(lab) == "1"
        lab.apply(SNAPSHOT.format(driver=f"{found.cloud.storage}.csi.moorings.dev"))
        lab.kubectl("wait", "volumesnapshot/copy", "--for=jsonpath={.status.readyToUse}=true", "--timeout=80s")
        lab.kubectl("delete", "statefulset/db", "volumesnapshot/copy", "pvc/data-db-0")
        lab.wait_for("nothing in the cloud", lambda: not found.cloud.left() and not lab.get("volumesnapshotcontents")["items"], timeout=90)
        for node in found.cloud.nodes:
            assert "packets 0 " in lab.node(node, "nft", "list table ip closed")
