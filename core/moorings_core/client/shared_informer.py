"""Shared informer: components on one event loop that follow the same collection use one list, one watch and one copy of each object.

Over HTTP/1.1 each watch is a connection with a TLS handshake of its own. Each component still has its own handlers and indexes, and
starts and stops by itself; the watch lasts while any of them runs.
"""

import asyncio
from collections.abc import Hashable

from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, Resource, key_of

from .informer import Informer


class SharedInformer(Informer):
    """An informer without a list and a watch of its own. One that starts late begins with the cached objects, not with a fresh list."""

    def __init__(self, client: Client, resource: Resource, namespace: str = "", *, labels: str = "", fields: str = "") -> None:
        super().__init__(client, resource, namespace, labels=labels, fields=fields)

    async def _run(self) -> None:
        collection = (asyncio.get_running_loop(), id(self._client), self.resource, self._namespace, self._labels, self._fields)
        source = _sources.get(collection)
        if source is None:
            source = _sources[collection] = _Source(self._client, self.resource, self._namespace, self._labels, self._fields)
        source.users.append(self)
        try:
            if source.has_synced:
                self._begin_with(source)
            await asyncio.shield(source.task)
        finally:
            source.users.remove(self)
            if not source.users:
                del _sources[collection]
                source.task.cancel()
                await asyncio.gather(source.task, return_exceptions=True)

    def _begin_with(self, source: Informer) -> None:
        """Take the source's objects in, in one step: its next change is passed on."""
        for _ in self._changes_to(source.items):
            pass
        self._synced.set()


class _Source(Informer):
    """The informer that lists and watches for all users."""

    def __init__(self, client: Client, resource: Resource, namespace: str, labels: str, fields: str) -> None:
        super().__init__(client, resource, namespace, labels=labels, fields=fields)
        self.users: list[SharedInformer] = []
        self.on_change(self._pass_on)
        self.task = asyncio.create_task(self.run(), name=f"shared informer of {resource.plural}")

    async def _relist(self) -> str:
        version = await super()._relist()
        for user in self.users:
            if not user.has_synced:
                user._begin_with(self)
        return version

    def _pass_on(self, old: Object | None, new: Object | None) -> None:
        key = key_of(new or old or {})
        for user in self.users:
            if user.has_synced:
                user._apply(key, new)


_sources: dict[Hashable, _Source] = {}
