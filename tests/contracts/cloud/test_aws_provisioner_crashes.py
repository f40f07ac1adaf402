"""`cluster create` and `delete` on AWS end before and after calls, and are run again."""

from __future__ import annotations

import asyncio
import os
import threading
from functools import partial

import pytest
from tests.cloud_doubles.cloud_calls import is_read
from tests.cloud_doubles.crash_search import Crash, CrashSearch
from tests.gates.rotation import every_nth, offset

from moorings_cloud.aws.client import Api
from moorings_labs.clouds.aws import CREATOR_KEY, AwsDouble

from .aws_account import Killed
from .aws_creator import clients_of, cluster_file, create, delete, use_clients

EVERY = int(os.environ.get("MOORINGS_EVERY_CRASH", "7"))
"""1 tries all crashes, which takes minutes"""
UID = r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"


class AroundWrites(CrashSearch):
    """A command that ends at a read leaves what it would leave right after the write before it, and it keeps no state of its own."""

    def _crashes(self, life):
        writes = [call for call in life.log if not is_read(call.operation)]
        crashes = [Crash(when, call.operation, call.occurrence) for call in writes for when in ("before", "after")]
        return every_nth(crashes, self._every, self._offset)


class Lives:
    """One command after the other, each in a thread that can make no more calls once it is cancelled."""

    def __init__(self, double, monkeypatch):
        self.dead = threading.Event()
        clients = clients_of(double, CREATOR_KEY)
        for client in clients.values():
            client.meta.events.register("before-call", lambda params, **_: params.update(url=params["url"].replace(double.url, self.proxy)))
        use_clients(monkeypatch, clients)
        original = Api.call

        def call(api, *arguments, **parameters):
            if self.dead.is_set():
                raise Killed
            return original(api, *arguments, **parameters)

        monkeypatch.setattr(Api, "call", call)
        monkeypatch.setattr("moorings_cloud.engine.rate_limit.ATTEMPTS_WITHOUT_ANSWER", 1)  # the dead don't repeat calls

    async def live(self, command, url):
        self.proxy = url
        self.dead.clear()
        before = set(threading.enumerate())
        thread = asyncio.ensure_future(asyncio.to_thread(command))
        try:
            await asyncio.shield(thread)
        finally:
            self.dead.set()
            await asyncio.gather(thread, return_exceptions=True)
            for worker in set(threading.enumerate()) - before:
                if worker.name.startswith("cloud-aws"):
                    worker.join(30)


@pytest.mark.long
@pytest.mark.timeout(3600)
async def test_a_crash_anywhere_leaves_no_duplicate_and_no_orphan(monkeypatch):
    config = cluster_file()
    with AwsDouble() as double:
        lives = Lives(double, monkeypatch)
        make, remove = (partial(lives.live, partial(command, config)) for command in (create, delete))
        report = await AroundWrites(double, make, remove, every=EVERY, offset=offset(), differing=UID).run()
    print(report)
    assert report.wrong == []
    assert report.crashes >= 4
    assert report.leftovers == 0
