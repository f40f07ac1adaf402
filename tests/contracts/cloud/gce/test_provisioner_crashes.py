"""Creation and deletion of a cluster on Compute Engine, ended before and after every write, and run again from the file alone."""

from __future__ import annotations

import asyncio
import os
from functools import partial

import pytest
from tests.cloud_doubles.cloud_calls import is_read
from tests.cloud_doubles.crash_search import Crash, CrashSearch
from tests.cloud_doubles.fault_proxy import FaultProxy
from tests.gates.rotation import every_nth, offset

from moorings_cloud.gce import api
from moorings_labs.clouds.gce import CREATOR, GceDouble

from .creator import cluster_file, create, delete, run_cluster

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]
EVERY = int(os.environ.get("MOORINGS_EVERY_CRASH", "23"))
UID = r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|(?<=shop[-_])[0-9a-f]{10}"


class Killed(BaseException):
    """Ends a thread of the provisioner at its first call after the crash, as a signal would."""


class Project(GceDouble):
    def state(self):
        """Machines count here."""
        return super().state() | {machine["name"]: {"status": machine["status"]} for machine in self.list("instances")}


def crashes_at_writes(life):
    """A crash at a read leaves what a crash after the write before it does."""
    writes = [call for call in life.log if not is_read(call.operation)]
    return every_nth([Crash(when, call.operation, call.occurrence) for call in writes for when in ("before", "after")], EVERY, offset())


class WritesSearch(CrashSearch):
    def _crashes(self, life):
        return crashes_at_writes(life)


def scenario(command):
    def run(url):
        try:
            command(cluster_file(url))
        except* Killed:
            pass

    async def in_thread(url):
        work = asyncio.ensure_future(asyncio.to_thread(run, url))
        try:
            await asyncio.shield(work)
        finally:
            await work

    return in_thread


@pytest.fixture(autouse=True)
def killed_threads(monkeypatch):
    translate = api.translate

    def killed_without_answer(error):
        if isinstance(error, OSError):
            raise Killed
        return translate(error)

    monkeypatch.setattr(api, "translate", killed_without_answer)


async def test_no_crash_leaves_a_duplicate_or_an_orphan():
    with Project(caller=CREATOR, fresh=True) as project:
        search = WritesSearch(project, scenario(create), scenario(delete), differing=UID, recovery=30)
        report = await search.run()
    print(report)
    assert report.wrong == []
    assert report.crashes >= 58 // EVERY


async def test_no_crash_of_a_used_clusters_deletion_leaves_anything():
    """It has load balancers, routes, a disk and a snapshot. The killed process leaves its operations running."""
    deletion = scenario(partial(delete, delete_disks=True))
    with Project(caller=CREATOR) as project:
        config = cluster_file(project.url)
        await asyncio.to_thread(lambda: run_cluster(project, config, create(config)))
        used = project.dump()
        project.operation_seconds = 0.05
        with FaultProxy(project.url) as life:
            await deletion(life.url)
        assert project.state() == {}
        crashes = crashes_at_writes(life)
        for crash in crashes:
            project.restore(used)
            with FaultProxy(project.url, [crash.fault]) as proxy:
                await deletion(proxy.url)
                assert proxy.dead
            await deletion(project.url)
            assert project.state() == {}, crash
    print(len(crashes), "crashes")
