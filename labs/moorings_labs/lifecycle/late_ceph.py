"""Gives a running lab its own Ceph, for `swap storage` and `apply`."""

import asyncio
from collections.abc import Sequence

from moorings_core.ports.cluster import StorageConfig
from moorings_labs.ceph import defaults
from moorings_labs.lab import find_lab
from moorings_labs.node import node_namespaces

from . import ceph_host, lab_lifecycle
from .locks import locked


async def provide(name: str, storage: Sequence[StorageConfig], timeout: float = 60) -> None:
    """Start and set up the lab's Ceph if the entries need it. Raises MooringsError."""
    if not defaults.on_own_ceph(find_lab(name).layout, storage):
        return
    with locked(name):
        lab = await asyncio.to_thread(ceph_host.enlist, find_lab(name), storage)
        await lab_lifecycle.connect(lab, {defaults.HOST}, timeout)
        await asyncio.to_thread(node_namespaces.start, lab.plan(defaults.HOST))
        await ceph_host.provide(lab, storage)
