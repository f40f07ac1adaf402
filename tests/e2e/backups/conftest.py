"""A lab of two nodes with a class that takes snapshots and retains everything, and one without snapshots."""

import os

import pytest

from moorings_labs import layout, pytest_plugin
from moorings_labs.pytest_plugin import temporary_lab

from .endpoint import Endpoint
from .s3 import KEYS, s3_double
from .tenant import Tenant

CLUSTER = """
storage:
- {name: local, backend: image, default: true, parameters: {fsType: ext4}}
- {name: subvolumes, backend: btrfs, parameters: {poolSize: 2Gi}}
lab:
  nodes:
  - {name: server, roles: [server]}
  - {name: node-1}
  - {name: node-2}
"""
RETAINING = """
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata: {name: subvolumes}
driver: btrfs.csi.moorings.dev
deletionPolicy: Retain
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: retained}
provisioner: btrfs.csi.moorings.dev
reclaimPolicy: Retain
volumeBindingMode: WaitForFirstConsumer
"""


@pytest.fixture(autouse=True)
def own_settings(monkeypatch, tmp_path):
    """The command line sees no account and no saved password of the user who runs the tests."""
    for name in [name for name in os.environ if name.startswith("AWS_")]:
        monkeypatch.delenv(name)
    for name, value in (KEYS | {"XDG_CONFIG_HOME": str(tmp_path / "config")}).items():
        monkeypatch.setenv(name, value)


@pytest.fixture(scope="package")
def s3():
    with s3_double() as url:
        yield url


@pytest.fixture(scope="package")
def backup_lab(request):
    with temporary_lab(CLUSTER, request) as lab:
        lab.apply(RETAINING)
        yield lab


@pytest.fixture
def endpoint(backup_lab, s3):
    """The S3 double as the nodes reach it."""
    address = layout.Layout(backup_lab.name, layout.load(backup_lab.name).number).address(254)
    with Endpoint(s3, address) as relay:
        yield relay.url


@pytest.fixture
def tenants(backup_lab, tmp_path):
    """A function that returns another tenant."""
    made = []

    def add():
        made.append(Tenant(backup_lab, f"n{next(pytest_plugin.counter)}", tmp_path))
        return made[-1]

    yield add
    for tenant in made:
        print(backup_lab.kubectl("get", "volumebackups,volumerestores,events", "-n", tenant.namespace, check=False).stdout)
    backup_lab.kubectl("delete", "namespace", *(tenant.namespace for tenant in made), "--timeout=80s")


@pytest.fixture
def tenant(tenants):
    return tenants()
