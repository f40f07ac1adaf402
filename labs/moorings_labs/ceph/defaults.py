"""Writes a lab's own Ceph into the entries of `storage` that name no monitors. Pure."""

from collections.abc import Mapping, Sequence
from typing import Any

from moorings_core.ports.cluster import StorageConfig
from moorings_csi.ceph.parameters import monitors_of
from moorings_labs.layout import Layout

from .daemons import Daemons

HOST = "ceph"
POSITION = 250
"""Of the host in the lab's subnet, above nodes and load balancers: the address is known before the host exists"""
BACKENDS = ("ceph", "cephfs")


def daemons_of(layout: Layout) -> Daemons:
    """Return the Ceph that a lab has, or would have."""
    return Daemons(layout.node_root(HOST) / "ceph", layout.address(POSITION))


def parameters_in(layout: Layout, backend: str, parameters: Mapping[str, Any], storage: Sequence[StorageConfig]) -> dict[str, Any]:
    """Return the parameters of a storage backend in a lab. storage: the other entries; `cephfs` has the monitors of `ceph`.

    The kernel's clients belong to the machine: they would go on when their node is frozen, and stay when it is powered off.
    """
    if backend not in BACKENDS:
        return dict(parameters)
    named = [entry.parameters["monitors"] for entry in storage if entry.backend == "ceph" and "monitors" in entry.parameters]
    return {"monitors": list(monitors_of(named[0])) if named else [daemons_of(layout).monitor], "client": "userspace", **parameters}


def with_own_ceph(entries: Sequence[Mapping[str, Any]], storage: Sequence[StorageConfig], layout: Layout) -> list[Mapping[str, Any]]:
    """Return the section `storage` of a file with those parameters in each backend's first entry. storage: the same, parsed."""
    completed = list(entries)
    backends = [entry.backend for entry in storage]
    for index in (backends.index(backend) for backend in BACKENDS if backend in backends):
        completed[index] = {**entries[index], "parameters": parameters_in(layout, backends[index], storage[index].parameters, storage)}
    return completed


def on_own_ceph(layout: Layout, storage: Sequence[StorageConfig]) -> list[StorageConfig]:
    """Return the entries of a completed file that use the lab's Ceph."""
    first = {entry.backend: entry.parameters for entry in reversed(storage)}
    own = (daemons_of(layout).monitor,)
    return [entry for entry in storage if entry.backend in BACKENDS and monitors_of(first[entry.backend].get("monitors")) == own]
