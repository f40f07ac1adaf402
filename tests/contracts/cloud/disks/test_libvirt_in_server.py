"""A server creates, attaches and deletes libvirt's volumes by itself: no agent runs, and no machine boots."""

import json
import os
import subprocess
import sys
import time
from pathlib import Path

import pytest
from tests.support.own_libvirtd import Libvirtd, domain_xml, needed

from moorings_cloud.libvirt import disk_claims
from moorings_cloud.libvirt.disk_names import parse_name
from moorings_csi.disks.machine_records import recorded_machine

pytestmark = [pytest.mark.libvirt, pytest.mark.timeout(600)]
CLUSTER = """
cloud: {{backend: libvirt, parameters: {{hypervisors: {{host-1: "{uri}"}}}}}}
storage: [{{name: disks, backend: libvirt, default: true}}]
"""
NODE = """
apiVersion: v1
kind: Node
metadata:
  name: vm-1
  labels: {{topology.libvirt.csi.moorings.dev/zone: host-1}}
  annotations: {{volumes.kubernetes.io/controller-managed-attach-detach: "true"}}
spec: {{providerID: "{machine}"}}
"""
OBJECTS = """
apiVersion: storage.k8s.io/v1
kind: CSINode
metadata: {{name: vm-1}}
spec: {{drivers: [{{name: {driver}, nodeID: "{machine}", topologyKeys: [topology.libvirt.csi.moorings.dev/zone]}}]}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {{name: data, annotations: {{volume.kubernetes.io/selected-node: vm-1}}}}
spec: {{accessModes: [ReadWriteOnce], resources: {{requests: {{storage: 1Gi}}}}}}
---
apiVersion: v1
kind: Pod
metadata: {{name: user}}
spec:
  nodeName: vm-1
  tolerations: [{{operator: Exists}}]
  containers: [{{name: main, image: none}}]
  volumes: [{{name: data, persistentVolumeClaim: {{claimName: data}}}}]
"""


@pytest.fixture
def libvirtd(tmp_path_factory):
    needed()
    with Libvirtd(tmp_path_factory.mktemp("libvirt")) as libvirtd:
        yield libvirtd


@pytest.fixture
def kubectl(libvirtd, tmp_path):
    """The server has a network namespace of its own, so its ports are free."""
    (tmp_path / "cluster.yaml").write_text(CLUSTER.format(uri=libvirtd.uri))
    enter = ["ip", "netns", "exec", network := f"libvirt-disks-{os.getpid()}"]
    server = [sys.executable, "-m", "moorings_core.cli", "server", "--config", "cluster.yaml", "--data", "data", "--advertise", "10.0.2.2"]
    program = [*enter, Path(sys.executable).with_name("kubectl"), "--kubeconfig", "data/pki/admin.kubeconfig"]
    program.append("--server=https://127.0.0.1:6443")

    def kubectl(*words, text="", check=True):
        return subprocess.run([*program, *words], input=text, stdout=subprocess.PIPE, text=True, cwd=tmp_path, check=check).stdout

    subprocess.run(["ip", "netns", "add", network], check=True)
    try:
        subprocess.run([*enter, "sh", "-c", "ip link set lo up && ip address add 10.0.2.2/32 dev lo"], check=True)
        with subprocess.Popen([*enter, *server], cwd=tmp_path) as process:
            try:
                yield kubectl
            finally:
                process.terminate()
    finally:
        subprocess.run(["ip", "netns", "delete", network], check=True)


def until(look):
    end = time.monotonic() + 120
    while not (result := look()):
        assert time.monotonic() < end
        time.sleep(1)
    return result


def test_a_claim_gets_a_volume_in_its_machine_and_loses_it(libvirtd, kubectl):
    domain = libvirtd.connection.defineXML(domain_xml("vm-1"))
    pool = libvirtd.connection.storagePoolLookupByName("default")
    driver = json.loads(until(lambda: kubectl("get", "storageclass", "disks", "-o", "json", check=False)))["provisioner"]
    until(lambda: kubectl("get", "serviceaccount", "default", check=False))
    kubectl("create", "-f", "-", text=NODE.format(machine=f"libvirt://host-1/{domain.UUIDString()}"))
    machine = until(lambda: recorded_machine(json.loads(kubectl("get", "node", "vm-1", "-o", "json")), driver))
    assert machine.zone == "host-1"
    kubectl("create", "-f", "-", text=OBJECTS.format(driver=driver, machine=machine.id))  # the CSINode as an agent would write it
    until(lambda: "<disk" in domain.XMLDesc())
    (volume,) = [each for each in pool.listAllVolumes() if parse_name(each.name())]  # the others hold the record of its claim
    assert volume.info()[1] == 1 << 30
    assert volume.path() in domain.XMLDesc()
    record = until(lambda: disk_claims.read(pool.listVolumes(), parse_name(volume.name())))
    assert (record["namespace"], record["claim"]) == ("default", "data")
    kubectl("delete", "pod/user", "pvc/data", "--force", "--wait=false")
    until(lambda: not pool.listAllVolumes())
    assert "<disk" not in domain.XMLDesc()
