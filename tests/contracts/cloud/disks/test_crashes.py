"""A process that dies between any two calls leaves no disk and no snapshot behind, and the next one goes on where it was."""

from __future__ import annotations

import asyncio
import os

import pytest
from tests.cloud_doubles.crash_search import CrashSearch
from tests.gates.rotation import offset

from moorings_core.ports.disks import DiskRequest

GIB = 1 << 30
EVERY = int(os.environ.get("MOORINGS_EVERY_CRASH", "23"))
"""1 tries all crashes, which takes minutes"""


class Life:
    """A disk on a machine, with a snapshot. disks: makes those of a process at an endpoint; nodes: returns the providerIDs of machines."""

    def __init__(self, disks, nodes):
        self.disks, self.nodes = disks, nodes

    async def prepare(self):
        self.node = self.nodes()[0]

    async def make(self, url):
        await asyncio.to_thread(self._make, self.disks(url))

    async def delete(self, url):
        await asyncio.to_thread(self._delete, self.disks(url))

    def _make(self, disks):
        machine = disks.machine(self.node)
        made = disks.create(DiskRequest("data", 10 * GIB, (machine.zone,)))
        disks.attach(made.id, machine.id, read_only=False)
        disks.snapshot(made.id, "taken", {})

    def _delete(self, disks):
        for taken in disks.snapshots("", 0).items:
            disks.delete_snapshot(taken.id)
        for disk in disks.list("", 0).items:
            for machine in disk.attached:
                disks.detach(disk.id, machine)
            disks.delete(disk.id)


async def search(double, disks, nodes, every):
    life = Life(disks, nodes)
    return await CrashSearch(double, life.make, life.delete, prepare=life.prepare, every=every, offset=offset(), recovery=40).run()


@pytest.mark.slow
async def test_a_process_that_dies_at_any_call_leaves_nothing_on_ebs(aws, ebs):
    report = await search(aws, lambda url: ebs(url, patience=1.0), lambda: [f"aws:///z/{aws.add_instances(['a'])[0]}"], EVERY)
    assert report.wrong == []
    assert report.leftovers == 0


@pytest.mark.slow
async def test_a_process_that_dies_at_any_call_leaves_nothing_on_compute_engine(gce, persistent_disks):
    def nodes():
        gce.add_instance("node-1")
        return [f"gce://{gce.project}/europe-west4-a/node-1"]

    report = await search(gce, lambda url: persistent_disks(url, patience=1.0), nodes, EVERY)
    assert report.wrong == []
    assert report.leftovers == 0
