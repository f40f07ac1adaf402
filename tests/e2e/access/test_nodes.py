"""Node authorizer and NodeRestriction on a running server, with the certificate of one node."""

from __future__ import annotations

import json
from types import SimpleNamespace

import pytest

from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.kubernetes.csi_sidecars.create_volume import persistent_volume

DRIVER = "image.csi.moorings.dev"
CROWN = {"namespace": "vault", "name": "crown"}


def secret(namespace, name):
    metadata = {"name": name, "namespace": namespace}
    return {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"word": "treasure"}}


def volume(name, source, **spec):
    fixed = {"capacity": {"storage": "1Mi"}, "accessModes": ["ReadWriteOnce"]}
    return {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name}, "spec": {**fixed, **source, **spec}}


@pytest.fixture(scope="module")
def node(server):
    """Return kubectl with the certificate of a node that has the cluster's default driver, as its agent registers it."""
    config = server.with_certificate("system:node:n1", "system:nodes")

    def kubectl(*words, stdin=""):
        return server.kubectl(*words, stdin=json.dumps(stdin) if stdin else "", config=config, check=False)

    address = {"type": "InternalIP", "address": "192.0.2.1"}
    made = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n1"}, "status": {"addresses": [address]}}
    registered = {"apiVersion": "storage.k8s.io/v1", "kind": "CSINode", "metadata": {"name": "n1"}}
    registered["spec"] = {"drivers": [{"name": DRIVER, "nodeID": "n1", "topologyKeys": []}]}
    for thing in (made, registered):
        assert kubectl("create", "-f", "-", stdin=thing).returncode == 0
    server.kubectl("create", "namespace", "vault")
    server.apply(secret(**CROWN))
    return kubectl


@pytest.mark.security(4)
def test_a_node_s_writes_grant_no_access_to_secrets(node):
    lure = volume("lure", {"csi": {"driver": DRIVER, "volumeHandle": "x", "nodePublishSecretRef": CROWN}})
    keys = {f"snapshot.storage.kubernetes.io/deletion-secret-{part}": text for part, text in CROWN.items()}
    spec = {
        "driver": DRIVER,
        "deletionPolicy": "Delete",
        "source": {"snapshotHandle": "x"},
        "volumeSnapshotRef": {"name": "a", "namespace": "b"},
    }
    content = {"kind": "VolumeSnapshotContent", "metadata": {"name": "lure", "annotations": keys}, "spec": spec}
    chosen = {"kind": "VolumeSnapshotClass", "metadata": {"name": "lure"}, "driver": DRIVER, "deletionPolicy": "Delete"}
    for thing in (lure, *({"apiVersion": "snapshot.storage.k8s.io/v1", **each} for each in (content, chosen))):
        assert "orbidden" in node("create", "-f", "-", stdin=thing).stderr
        assert "no relationship found" in node("get", "secret", "crown", "-n", "vault").stderr


def test_a_node_cannot_bind_another_node_s_disk_to_a_claim(node):
    reference = {"namespace": "default", "name": "root"}
    for source in ({"hostPath": {"path": "/srv"}}, {"local": {"path": "/srv"}}):
        refused = node("create", "-f", "-", stdin=volume("disk", source, claimRef=reference))
        assert "may only create the PersistentVolume of an existing claim" in refused.stderr


def test_a_node_cannot_redirect_service_addresses_to_itself(node, server):
    metadata = {"name": "lure", "namespace": "kube-system"}
    spec = {"externalIPs": ["203.0.113.77"], "ports": [{"port": 443}]}
    refused = node("create", "-f", "-", stdin={"apiVersion": "v1", "kind": "Service", "metadata": metadata, "spec": spec})
    assert 'may only create the Service "kube-system/kube-dns"' in refused.stderr
    metadata |= {"name": "kube-dns-n2", "labels": {"kubernetes.io/service-name": "kube-dns"}}
    other = {"apiVersion": "discovery.k8s.io/v1", "kind": "EndpointSlice", "metadata": metadata, "addressType": "IPv4"}
    other |= {"endpoints": [{"addresses": ["192.0.2.1"], "nodeName": "n1"}], "ports": [{"port": 53}]}
    assert "may only write the EndpointSlice" in node("create", "-f", "-", stdin=other).stderr
    server.apply(other)
    assert "may only write the EndpointSlice" in node("delete", "endpointslice", "kube-dns-n2", "-n", "kube-system").stderr


def test_a_node_provisions_by_the_class_and_reads_its_secret(node, server):
    parameters = {
        f"csi.storage.k8s.io/{kind}-secret-{part}": value
        for kind in ("provisioner", "node-publish")
        for part, value in (("name", "of-${pvc.name}"), ("namespace", "vault"))
    }
    kind = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "sealed"}, "provisioner": DRIVER}
    spec = {"storageClassName": "sealed", "accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Mi"}}}
    metadata = {"name": "data", "namespace": "default", "annotations": {"volume.kubernetes.io/selected-node": "n1"}}
    claim = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": spec}
    server.apply({**kind, "parameters": parameters, "volumeBindingMode": "WaitForFirstConsumer"}, secret("vault", "of-data"), claim)
    read = ("get", "secret", "of-data", "-n", "vault", "-o", "name")
    assert node(*read).stdout.strip() == "secret/of-data"
    other = server.with_certificate("system:node:n2", "system:nodes")
    assert "no relationship found" in server.kubectl(*read, config=other, check=False).stderr
    stored = [server.get("pvc", "data"), server.get("storageclass", "sealed")]
    answer = csi.Volume(volume_id="vol-data", capacity_bytes=1 << 20)
    driver = SimpleNamespace(name=DRIVER)
    made = node("create", "-f", "-", stdin=persistent_volume(*stored, driver, answer))
    assert (made.returncode, made.stderr) == (0, "")
    assert node(*read).stdout.strip() == "secret/of-data", "to delete the volume once its claim is gone"
