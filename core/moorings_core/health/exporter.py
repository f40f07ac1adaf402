"""Exports a server's survey as metrics. It runs in the background, so a scrape costs the same in a cluster of any size."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Iterator

from prometheus_client.core import GaugeMetricFamily
from prometheus_client.registry import Collector

from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.base.monitoring.health_topics import Topic, problem_counts
from moorings_core.ports.client import Client
from moorings_core.ports.errors import reason_of

from .survey import ServerFacts, survey

log = get_logger(__name__)
SHORTEST_PAUSE_SECONDS = 5.0
LONGEST_PAUSE_SECONDS = 60.0
PAUSE_FACTOR = 100
"""A pause lasts this many times as long as the CPU time during the survey before it. Waiting for a store costs nothing"""
SURVEY_SECONDS = 60.0


class HealthExporter(Collector):
    """A component of the server."""

    def __init__(self, client: Client, facts: Callable[[], ServerFacts]) -> None:
        self._client = client
        self._facts = facts
        self._counts: GaugeMetricFamily | None = None
        self._warn = RepeatFilter(log.warning)

    async def run(self) -> None:
        """Survey until cancelled."""
        pause = SHORTEST_PAUSE_SECONDS
        while True:
            await asyncio.sleep(pause)  # also at first: a server's start comes before its metrics
            started = time.process_time()
            await self.refresh()
            duration = time.process_time() - started
            pause = min(max(SHORTEST_PAUSE_SECONDS, PAUSE_FACTOR * duration), LONGEST_PAUSE_SECONDS)

    async def refresh(self) -> None:
        """Survey once."""
        try:
            async with asyncio.timeout(SURVEY_SECONDS):
                findings = await survey(self._client, self._facts())
            topics = (Topic(finding.topic) for finding in findings if finding.is_error)
            self._counts = await asyncio.to_thread(problem_counts, topics)
        except Exception as error:  # whatever the cause, the old counts must not pass for current ones
            self._counts = None
            self._warn("surveying the cluster's health failed", error=reason_of(error))

    def collect(self) -> Iterator[GaugeMetricFamily]:
        """Yield the result of the last survey."""
        yield GaugeMetricFamily("moorings_health_known", "Whether the last survey of the cluster succeeded", self._counts is not None)
        if self._counts is not None:
            yield self._counts
