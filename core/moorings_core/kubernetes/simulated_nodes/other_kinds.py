"""Runs the stages of kinds that are on no node, each while the API serves it."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING

from moorings_core.base.log import get_logger
from moorings_core.base.supervise import ChangingComponents, Run
from moorings_core.client.informer import Informer
from moorings_core.ports.objects import Object, Resource, key_of

from .driver import BATCH, Driver, Lifecycle
from .errors import StageError
from .routing import Router

if TYPE_CHECKING:
    from .stages.lifecycle import StagedLifecycle

log = get_logger(__name__)


class OtherKinds:
    """One watch and one driver for each lifecycle. failed(object, reason): reports what can't be done."""

    def __init__(self, router: Router, lifecycles: Sequence[StagedLifecycle], failed: Callable[[Object, str], None]) -> None:
        self._router, self._lifecycles, self._failed = router, lifecycles, failed
        self._reported: dict[StagedLifecycle, str] = {}
        self._changed = asyncio.Event()

    def wake(self, old: Object | None, new: Object | None) -> None:
        """Look again at which kinds are served, after a change of a CustomResourceDefinition."""
        self._changed.set()

    async def run(self) -> None:
        """Work until cancelled."""
        async with ChangingComponents("stages of a kind") as running:
            while True:
                self._changed.clear()
                await running.keep(dict(self._wanted()))
                await self._changed.wait()

    def _wanted(self) -> Iterator[tuple[Hashable, Run]]:
        for lifecycle in self._lifecycles:
            try:
                resource = lifecycle.resource()
            except StageError as error:
                self._report(lifecycle, str(error))
            else:
                self._reported.pop(lifecycle, None)
                yield resource, partial(self._drive, resource, lifecycle)

    def _report(self, lifecycle: StagedLifecycle, reason: str) -> None:
        if self._reported.get(lifecycle) != reason:
            self._reported[lifecycle] = reason
            log.warning("stages wait for their kind", reason=reason)
            self._failed(lifecycle.first.reference(), reason)

    async def _drive(self, resource: Resource, lifecycle: Lifecycle) -> None:
        informer = Informer(self._router.client_for(resource), resource, page=BATCH)
        driver = Driver(self._router, informer.items, lifecycle, self._failed)
        informer.on_change(lambda old, new: driver.touch(key_of(new or old or {})))
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(informer.run())
            await driver.run()
