"""The VolumeMove or backup task of a mover pod: watched, and reported to."""

import asyncio
from collections.abc import Callable
from contextlib import suppress

from moorings_core.base.component_helpers.volume_marks import move_of
from moorings_core.client.informer import Informer
from moorings_core.client.resources import BACKUP_TASKS, VOLUME_MOVES
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, namespace_of, resource_version_of, spec_of, status_of, uid_of
from moorings_core.volumes.volume_backups import task_owner


class WatchedMove:
    """One move or task; `status` is empty while it is not known, or another one has its name."""

    def __init__(self, client: Client, pod: Object) -> None:
        self._client, self._uid = client, move_of(pod)
        self.name, self.namespace = self.name_in(pod), namespace_of(pod)
        self._resource = BACKUP_TASKS[owner["kind"]] if (owner := task_owner(pod)) else VOLUME_MOVES
        self._informer = Informer(client, self._resource, self.namespace, fields=f"metadata.name={self.name}")
        self._informer.on_change(lambda old, new: self._take(new))
        self._changed = asyncio.Event()
        self.object: Object = {}

    @staticmethod
    def name_in(pod: Object) -> str:
        """Return the name of a mover pod's move or task."""
        return str(next(owner["name"] for owner in pod["metadata"]["ownerReferences"] if owner["uid"] == move_of(pod)))

    @property
    def spec(self) -> Object:
        return spec_of(self.object)

    @property
    def status(self) -> Object:
        return status_of(self.object)

    def side(self, name: str) -> Object:
        """Return a part of the status."""
        return self.status.get(name) or {}

    async def run(self) -> None:
        """Watch until cancelled."""
        await self._informer.run()

    async def until(self, condition: Callable[[], object], seconds: float | None = None) -> None:
        """Wait until a condition holds, or the time is over."""
        with suppress(TimeoutError):
            async with asyncio.timeout(seconds):
                while not condition():
                    self._changed.clear()
                    await self._changed.wait()

    async def write(self, part: str, value: Object, expected: tuple[str, object]) -> None:
        """Replace a part of the status, provided that a field, given as a JSON pointer, has a value. Raises ApiError."""
        tests = [{"op": "test", "path": path, "value": wanted} for path, wanted in (("/metadata/uid", self._uid), expected)]
        patch: list[Object] = [*tests, {"op": "add", "path": f"/status/{part}", "value": value}]
        self._take(await self._client.patch(self._resource, self.name, self.namespace, patch, type="json", subresource="status"))

    def _take(self, found: Object | None) -> None:
        if found is None or uid_of(found) != self._uid:
            self.object = {}
        elif not self.object or int(resource_version_of(found)) > int(resource_version_of(self.object)):
            self.object = found
        self._changed.set()
