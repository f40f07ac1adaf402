"""The aggregator does not sleep over a change that comes while it checks APIServices."""

import asyncio

from moorings_core.kubernetes.api.aggregator import aggregation
from moorings_testing import until

from .test_own_deletions import DEFINITION

NEVER = 1e6


async def test_a_definition_that_appears_during_a_check_gets_its_api_service_before_the_next_period(api, monkeypatch):
    core = api.core
    resource = core.scheme.lookup(aggregation.GROUP, "v1", aggregation.PLURAL).resource
    aggregator = aggregation.Aggregator(core.cache, core.scheme, core.writer, core.resolver, None, lambda: None)
    checking, answered = asyncio.Event(), asyncio.Event()

    async def slow_verdict(service):
        checking.set()
        await answered.wait()
        return (False, "FailedDiscoveryCheck", "no answer"), b""

    monkeypatch.setattr(aggregation, "CHECK_SECONDS", NEVER)
    monkeypatch.setattr(aggregator, "_verdict", slow_verdict)
    monkeypatch.setattr(api._definitions, "_forget", aggregator.wake)  # as the server connects them
    spec = {"group": "remote.example.com", "version": "v1", "groupPriorityMinimum": 1000, "versionPriority": 100}
    spec["service"] = {"namespace": "default", "name": "remote"}
    await api.client.create(resource, {"metadata": {"name": "v1.remote.example.com"}, "spec": spec})
    aggregator.start()
    running = asyncio.create_task(aggregator.run())
    try:
        await until(checking.is_set, "the check has begun")
        await api.create(DEFINITION)
        answered.set()
        await until(lambda: api.client.get(resource, "v1.example.com"), "the definition has its APIService")
    finally:
        running.cancel()
        await asyncio.gather(running, return_exceptions=True)
