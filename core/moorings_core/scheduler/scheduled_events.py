"""The Scheduled events, written in batches: a pod has one, so there is nothing to correlate, and thousands come in a second."""

from __future__ import annotations

import asyncio
import time
from collections import deque

from moorings_core.client.resources import EVENTS
from moorings_core.log import get_logger
from moorings_core.ports.client import Client, Create
from moorings_core.ports.errors import ApiError, Forbidden, NotFound
from moorings_core.ports.objects import Object

log = get_logger(__name__)
MAX_WAITING, BATCH = 50_000, 64


class ScheduledEvents:
    """`run` must be going for anything to be written; of more than MAX_WAITING the oldest are dropped."""

    def __init__(self, client: Client) -> None:
        self._client, self._work = client, asyncio.Event()
        self._waiting: deque[tuple[Object, str, int]] = deque(maxlen=MAX_WAITING)
        self._second, self._stamp = 0, ""

    def add(self, pod: Object, node: str) -> None:
        """Queue the event of a pod that was bound."""
        self._waiting.append((pod, node, time.time_ns()))
        self._work.set()

    async def run(self) -> None:
        """Write events until cancelled."""
        while True:
            await self._work.wait()
            self._work.clear()
            while self._waiting:
                await self._write([Create(EVENTS, self._event(*self._waiting.popleft())) for _ in range(min(BATCH, len(self._waiting)))])
                await asyncio.sleep(0)

    async def _write(self, writes: list[Create]) -> None:
        errors: list[Exception]
        try:
            results = await self._client.commit(writes)
            errors = [each for each in results if isinstance(each, ApiError) and not isinstance(each, Forbidden | NotFound)]
        except (ApiError, OSError, TimeoutError) as error:
            errors = [error]
        if errors:  # Forbidden and NotFound: the namespace is going or gone
            log.warning("writing an event failed", reason="Scheduled", error=str(errors[0]))

    def _event(self, pod: Object, node: str, nanoseconds: int) -> Object:
        metadata, scheduler = pod["metadata"], pod["spec"].get("schedulerName", "")
        name, namespace = metadata["name"], metadata["namespace"]
        if (second := nanoseconds // 10**9) != self._second:
            self._second, self._stamp = second, time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second))
        about = {"kind": "Pod", "apiVersion": "v1", "name": name, "namespace": namespace, "uid": metadata["uid"]}
        return {
            "apiVersion": "v1",
            "kind": "Event",
            "metadata": {"name": f"{name[:236].rstrip('.-')}.{nanoseconds:x}", "namespace": namespace},
            "involvedObject": {**about, "resourceVersion": metadata["resourceVersion"]},
            "type": "Normal",
            "reason": "Scheduled",
            "message": f"Successfully assigned {namespace}/{name} to {node}",
            "source": {"component": scheduler},
            "firstTimestamp": self._stamp,
            "lastTimestamp": self._stamp,
            "count": 1,
            "reportingComponent": scheduler,
            "reportingInstance": "",
        }
