"""Creation and deletion of a cluster on Compute Engine, ended before and after every call and run again from the file alone."""

from __future__ import annotations

import asyncio
import os

import pytest
from tests.cloud_doubles.cloud_calls import is_read
from tests.cloud_doubles.crash_search import Crash, CrashSearch
from tests.gates.rotation import every_nth, offset

from moorings_cloud.gce import api
from moorings_labs.clouds.gce import CREATOR, GceDouble

from .creator import cluster_file, create, delete

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]
EVERY = int(os.environ.get("MOORINGS_EVERY_CRASH", "23"))
UID = r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|(?<=shop[-_])[0-9a-f]{10}"


class Killed(BaseException):
    """Ends a thread of the provisioner at its first call after the crash, as a signal would."""


class Project(GceDouble):
    def state(self):
        """Machines count here."""
        return super().state() | {machine["name"]: {"status": machine["status"]} for machine in self.list("instances")}


class WritesSearch(CrashSearch):
    """A crash at a read leaves what a crash after the write before it does."""

    def _crashes(self, life):
        writes = [call for call in life.log if not is_read(call.operation)]
        crashes = [Crash(when, call.operation, call.occurrence) for call in writes for when in ("before", "after")]
        return every_nth(crashes, self._every, self._offset)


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


async def test_no_crash_leaves_a_duplicate_or_an_orphan(monkeypatch):
    translate = api.translate

    def killed_without_answer(error):
        if isinstance(error, OSError):
            raise Killed
        return translate(error)

    monkeypatch.setattr(api, "translate", killed_without_answer)
    with Project(caller=CREATOR, fresh=True) as project:
        search = WritesSearch(project, scenario(create), scenario(delete), every=EVERY, offset=offset(), differing=UID, recovery=30)
        report = await search.run()
    print(report)
    assert report.wrong == []
    assert report.crashes >= 58 // EVERY
