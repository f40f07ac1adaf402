"""The Ceph that `moorings cluster create` sets up on the hosts' `cephDisks`, as the cluster file describes it. Pure."""

from collections.abc import Sequence
from pathlib import Path

import yaml

from moorings_core.ports.cluster import ClusterConfig, StorageConfig

from .parameters import importable_declaration

COPIES = 3
COPIES_FOR_A_WRITE = 2
MOST_DISKS = 64
"""Of one host"""
RBD = "ceph"
CEPHFS = "cephfs"
HEALTH_USER = "client.moorings-health"
HEALTH_KEYRING = Path(f"/etc/ceph/ceph.{HEALTH_USER}.keyring")
"""With this file, a server watches Ceph's health"""


def has_disks(config: ClusterConfig) -> bool:
    """Whether the file gives disks to Ceph."""
    return any(host.ceph_disks for host in config.machines.hosts)


def entries(config: ClusterConfig) -> list[StorageConfig]:
    """Return the entries of `storage` that use it: those whose backend has no monitors. `cephfs` inherits the monitors of `ceph`."""
    first = {entry.backend: entry.parameters for entry in reversed(config.storage)}
    if not has_disks(config) or "monitors" in first.get(RBD, {}):
        return []
    return [entry for entry in config.storage if entry.backend in (RBD, CEPHFS) and "monitors" not in first[entry.backend]]


def parameter(entry: StorageConfig, name: str) -> str:
    """Return a parameter of an entry, or the default that its backend declares."""
    declaration = importable_declaration("storage", entry.backend)
    defaults = {declared.name: declared.default for declared in declaration.parameters} if declaration else {}
    return str(entry.parameters.get(name) or defaults[name])


def with_monitors(text: str, config: ClusterConfig, monitors: Sequence[str]) -> str:
    """Return a valid cluster file with the monitors in each backend's first entry. config: the same file, parsed."""
    backends = {entry.backend for entry in entries(config)}
    if not backends:
        return text
    tree = yaml.safe_load(text)
    order = [entry.backend for entry in config.storage]
    for backend in backends:
        written = tree["storage"][order.index(backend)]
        written["parameters"] = {**(written.get("parameters") or {}), "monitors": list(monitors)}
    return yaml.safe_dump(tree, sort_keys=False)
