"""The scheduler's events, each in the name of the pod's profile."""

import asyncio
from collections.abc import Iterable

from moorings_core.client.events import EventRecorder, EventType
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, key_of


class Recorders:
    """`run` must be going for anything to be written."""

    def __init__(self, client: Client, profiles: Iterable[str]) -> None:
        self._by_profile = {name: EventRecorder(client, name) for name in profiles}
        self._closest = {name: EventRecorder(client, name) for name in self._by_profile}
        """Recorders of their own, so that these events don't use up a pod's allowance for FailedScheduling"""
        self._scheduled = {name: EventRecorder(client, name) for name in self._by_profile}
        """Likewise, so that no other event waits behind thousands of these"""

    async def run(self) -> None:
        """Write events until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            for recorder in (*self._by_profile.values(), *self._closest.values(), *self._scheduled.values()):
                tasks.create_task(recorder.run())

    def event(self, pod: Object, type: EventType, reason: str, message: str) -> None:
        """Queue an event about a pod."""
        _of(pod, self._by_profile).event(pod, type, reason, message)

    def scheduled(self, pod: Object, node: str) -> None:
        """Queue the event of a pod that was bound."""
        _of(pod, self._scheduled).event(pod, "Normal", "Scheduled", f"Successfully assigned {key_of(pod)} to {node}")

    def closest_node(self, pod: Object, message: str) -> None:
        """Queue the event that says what is missing on the node that came closest."""
        _of(pod, self._closest).event(pod, "Normal", "ClosestNode", message)


def _of(pod: Object, recorders: dict[str, EventRecorder]) -> EventRecorder:
    return recorders.get(pod["spec"].get("schedulerName", "")) or next(iter(recorders.values()))
