"""Starts the snapshotters with the cluster's first snapshot. Most clusters never have one, and an agent has little memory to spare."""

from __future__ import annotations

import asyncio
from functools import cached_property
from importlib import import_module
from typing import TYPE_CHECKING

from moorings_core.base.supervise import until
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.resources import (
    VOLUME_GROUP_SNAPSHOT_CONTENTS,
    VOLUME_GROUP_SNAPSHOTS,
    VOLUME_SNAPSHOT_CONTENTS,
    VOLUME_SNAPSHOTS,
)
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Resource

from .driver_assignment import Assignment

if TYPE_CHECKING:
    from .external_snapshotter import Snapshotter
    from .group_snapshotter import GroupSnapshotter


class OnDemandSnapshotters:
    """The snapshotter, and the group snapshotter, which needs it."""

    def __init__(self, client: Client, reach: Assignment, claims: Informer, volumes: Informer, events: EventRecorder) -> None:
        self._client, self._shared, self._events = client, (reach, claims, volumes), events
        self._wanted, self._groups_wanted = asyncio.Event(), asyncio.Event()
        self._running: list[Snapshotter | GroupSnapshotter] = []

    async def run_single(self) -> None:
        """Work on VolumeSnapshots until cancelled."""
        await self._first_of((VOLUME_SNAPSHOTS, VOLUME_SNAPSHOT_CONTENTS), self._wanted)
        await asyncio.to_thread(import_module, f"{__package__}.external_snapshotter")
        await self._run(self._single)

    async def run_groups(self) -> None:
        """Work on VolumeGroupSnapshots until cancelled."""
        await self._first_of((VOLUME_GROUP_SNAPSHOTS, VOLUME_GROUP_SNAPSHOT_CONTENTS), self._groups_wanted)
        self._wanted.set()
        await asyncio.to_thread(import_module, f"{__package__}.group_snapshotter")
        await self._run(self._groups)

    def enqueue_all(self) -> None:
        """Work on everything that is there."""
        for each in self._running:
            each.enqueue_all()

    async def _first_of(self, resources: tuple[Resource, ...], found: asyncio.Event) -> None:
        async def watch() -> None:
            async with asyncio.TaskGroup() as tasks:
                for informer in (Informer(self._client, each) for each in resources):
                    informer.on_change(lambda old, new: found.set())
                    tasks.create_task(informer.run())

        await until(found, watch())

    async def _run(self, snapshotter: Snapshotter | GroupSnapshotter) -> None:
        self._running.append(snapshotter)
        try:
            await snapshotter.run()
        finally:
            self._running.remove(snapshotter)

    @cached_property
    def _single(self) -> Snapshotter:
        from .external_snapshotter import Snapshotter

        return Snapshotter(self._client, *self._shared, self._events)

    @cached_property
    def _groups(self) -> GroupSnapshotter:
        from .group_snapshotter import GroupSnapshotter

        return GroupSnapshotter(self._client, *self._shared, self._single, self._events)
