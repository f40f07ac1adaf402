"""Has a cloud give up its Services one by one, each as soon as another cloud has served it for a while."""

import asyncio
import time
from collections.abc import Sequence

from moorings_core.base.log import get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.base.tasks import in_background
from moorings_core.client.cloud_view import LEFT, addresses_by_cloud, is_left
from moorings_core.client.informer import Informer
from moorings_core.client.resources import SERVICES
from moorings_core.ports.client import Client, Patch
from moorings_core.ports.cloud import ready_condition
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key, Object, annotation_of, condition_status, key_of

log = get_logger(__name__)
COALESCE = 0.05
LOOK_SECONDS = 5.0


class Departure:
    """Marks Services for one cloud; its controllers, which see the marks, do the rest."""

    def __init__(self, client: Client, cloud: str, drain: float, *, has_successor: bool) -> None:
        """drain: for how many seconds both serve. has_successor: whether there is a cloud that Services can wait for."""
        self._client, self._cloud, self._drain, self._has_successor = client, cloud, drain, has_successor
        self._services = Informer(client, SERVICES)
        self._serving: dict[Key, float] = {}
        """Since when another cloud serves a Service, too"""
        self._changed = asyncio.Event()
        self._services.on_change(lambda old, new: self._changed.set())

    async def run(self) -> None:
        """Return when no Service has an address of the cloud any more."""
        async with in_background(self._services.run()):
            await self._services.synced(timeout=3600)
            while True:
                self._changed.clear()
                served = [service for service in self._services.items.values() if self._cloud in addresses_by_cloud(service)]
                if not served:
                    return
                wait = await self._mark(served, time.monotonic())
                await is_set_within(self._changed, wait)
                await asyncio.sleep(COALESCE)

    async def _mark(self, served: Sequence[Object], now: float) -> float:
        """Mark the Services that are due; return the seconds until others are."""
        due, wait = list[Patch](), LOOK_SECONDS
        for service in served:
            key = key_of(service)
            if is_left(service, self._cloud):
                continue
            if self._has_successor and not serves_by_another(service, self._cloud):
                self._serving.pop(key, None)
                continue
            rest = self._drain - (now - self._serving.setdefault(key, now)) if self._has_successor else 0.0
            if rest > 0:
                wait = min(wait, rest)
                continue
            names = [*filter(None, (annotation_of(service, LEFT)).split(",")), self._cloud]
            due.append(Patch(SERVICES, key.namespace, key.name, {"metadata": {"annotations": {LEFT: ",".join(names)}}}))
        for result in await self._client.commit(due) if due else ():
            if isinstance(result, ApiError):
                log.warning("marking a Service failed, retrying", cloud=self._cloud, error=str(result))
        return wait


def serves_by_another(service: Object, cloud: str) -> bool:
    """Whether a Service has an address of another cloud, and that cloud does not say that it does not work yet."""
    others = [name for name in addresses_by_cloud(service) if name != cloud]
    return any(condition_status(service, ready_condition(name)) in ("", "True") for name in others)
