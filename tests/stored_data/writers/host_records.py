"""Calls the functions with which the release writes its records on hosts, and its bundles."""

import zipfile
from types import SimpleNamespace

from .common import OUTPUT, RELEASE, SCRATCH, module, place, since


def write_device_claim() -> None:
    """Write the checkpoint of a claim whose device is prepared."""
    checkpoint = module("moorings_core.kubernetes.kubelet.dra.checkpoint", "moorings_core.kubelet.dra.checkpoint")
    device = checkpoint.Device("gpu.example.com", "node-1", "gpu-0", ("training",), ("example.com/gpu=0",))
    claim = checkpoint.ClaimState("uid-of-claim", "shop", "gpu", ("gpu.example.com",), ("uid-of-pod",), (device,))
    checkpoint.write(OUTPUT / "device-claims", claim)


def membership():
    """Return the record of a host in a cluster with one server."""
    records = module("moorings_core.clusters.lifecycle.membership", "moorings_core.operations.clusters.membership")
    return records.Membership("shop", "5f0c6f0e-8a4b-4c53-9d57-3b1f6a2e7c90", "node-1", ["192.0.2.11"], {"server": "192.0.2.10"})


def write_hosts_ceph() -> None:
    """Write the record of a host that has a disk of Ceph."""
    host_files = module("moorings_core.clusters.lifecycle.ceph.host_files")
    host = SimpleNamespace(name="node-1", addresses=["192.0.2.11"], target=SimpleNamespace(ceph_disks=["/dev/sdb"]))
    files = host_files.files_of(host, membership(), ["192.0.2.10"])
    place("hosts-ceph/moorings.json").write_text(files["/etc/ceph/moorings.json"])


def write_upstream_release() -> None:
    """Write a lab's record of the release of upstream's Kubernetes that it runs."""
    release = module("moorings_labs.upstream.release")
    programs = {name: f"/var/cache/moorings/kubernetes/amd64/1.34.3/{name}" for name in release.KUBERNETES} | {"etcd": "/usr/bin/etcd"}
    place("lab-kubernetes").mkdir()
    release.save(SimpleNamespace(root=OUTPUT / "lab-kubernetes"), release.Release("1.34.3", programs))


def write_bundle() -> None:
    """Write a bundle. Its wheels have only metadata, as real ones would be too large to keep."""
    bundles = module("moorings_core.clusters.bundles.bundle", "moorings_core.operations.bundles.bundle")
    wheels = module("moorings_core.clusters.bundles.wheels", "moorings_core.operations.bundles.wheels")
    contents = tuple(wheels.Wheel.read(empty_wheel(name, version)) for name, version in (("moorings", RELEASE), ("boto3", "1.0")))
    bundles.Bundle(contents, frozenset({"boto3"}), frozenset({"aws"})).save(place("bundle/bundle.tar"))


def empty_wheel(name: str, version: str):
    """Write a wheel without modules, and return its path."""
    path = SCRATCH / f"{name}-{version}-py3-none-any.whl"
    with zipfile.ZipFile(path, "w") as archive:
        archive.writestr(f"{name}-{version}.dist-info/METADATA", f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n")
    return path


write_device_claim()
if since("0.3.0"):
    place("membership/membership.json").write_text(membership().dumps())
    write_bundle()
if since("0.5.0"):
    write_hosts_ceph()
    write_upstream_release()
