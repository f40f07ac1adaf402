"""Custom resources for controllers that work on every kind: namespace deletion, garbage collection, quotas, disruption budgets.

A kind that is established gets an informer and a cache; one that goes loses its informer, and its cache is empty by then.
"""

import asyncio
from collections.abc import Callable, MutableMapping, Sequence
from functools import partial
from typing import Protocol, runtime_checkable

from moorings_core.base.log import get_logger
from moorings_core.base.supervise import supervise
from moorings_core.base.tasks import in_background
from moorings_core.client.informer import Informer
from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, Resource, condition_status, name_of

from .framework import Cache, ControllerLoop, Watch

log = get_logger(__name__)
SYNC_SECONDS = 30.0


@runtime_checkable
class ResourceAdopter(Protocol):
    """A controller that accepts further resources while it runs."""

    def adopt(self, resource: Resource) -> Watch | None:
        """Return how a further resource is watched, or None if it is not relevant."""


class CustomResourceWatcher:
    """Watches CustomResourceDefinitions while the controllers run."""

    def __init__(
        self, client: Client, caches: MutableMapping[Resource, Cache], loops: Sequence[ControllerLoop], clock: Callable[[], float]
    ) -> None:
        self._client, self._caches, self._clock = client, caches, clock
        self._loops = [loop for loop in loops if isinstance(loop.controller, ResourceAdopter)]
        self._running: dict[str, tuple[Resource, asyncio.Task[None]]] = {}
        self._adopted: set[Resource] = set()

    async def run(self) -> None:
        """Run until cancelled."""
        informer = Informer(self._client, CUSTOM_RESOURCE_DEFINITIONS)
        informer.on_change(self._observe)
        try:
            await informer.run()
        finally:
            for _, task in self._running.values():
                task.cancel()

    def _observe(self, old: Object | None, new: Object | None) -> None:
        changed = new or old
        assert changed is not None
        name = name_of(changed)
        wanted = watched_version(new) if new is not None and condition_status(new, "Established") == "True" else None
        running = self._running.get(name)
        if running is not None and running[0] != wanted:
            running[1].cancel()
            del self._running[name]
        if wanted is not None and name not in self._running:
            follow = supervise(f"informer {wanted.plural}.{wanted.group}", partial(self._follow, wanted))
            self._running[name] = wanted, asyncio.create_task(follow)

    async def _follow(self, resource: Resource) -> None:
        cache = self._caches.setdefault(resource, Cache(resource, self._clock))
        informer = Informer(self._client, resource)
        cache.follow(informer)
        async with in_background(informer.run()) as task:
            try:
                await informer.synced(SYNC_SECONDS)
            except TimeoutError:
                log.warning("list of custom resources timed out", resource=resource.plural, group=resource.group)
            if resource not in self._adopted:
                self._adopted.add(resource)
                for loop in self._loops:
                    watch = loop.controller.adopt(resource) if isinstance(loop.controller, ResourceAdopter) else None
                    if watch is not None:
                        loop.watch(watch)
            await task


def watched_version(crd: Object) -> Resource | None:
    """Return one served version of a kind, the stored one if it can be."""
    spec, names = crd["spec"], crd["status"]["acceptedNames"]
    versions = sorted((v for v in spec["versions"] if v.get("served")), key=lambda v: not v.get("storage"))
    if not versions:
        return None
    return Resource(spec["group"], versions[0]["name"], names["plural"], names["kind"], spec["scope"] == "Namespaced")
