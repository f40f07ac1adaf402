"""Writes the status of IPAddressPools: what is assigned and available, and what is wrong with them."""

import asyncio
import datetime
from collections.abc import Callable, Iterable, Mapping

from moorings_core.base.log import get_logger
from moorings_core.client.informer import Informer
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, Conflict, NotFound
from moorings_core.ports.objects import resource_version_of

from .pool_objects import PoolUse, status_of

log = get_logger(__name__)
PAUSE = 0.5
"""Seconds between two rounds: a thousand new Services are a few writes"""


class PoolStatusWriter:
    """Keeps the statuses true; problems: why pools are not used, by name."""

    def __init__(self, client: Client, objects: Informer, use_of: Callable[[str], PoolUse], namespace: str = "") -> None:
        self._namespace = namespace
        self._client, self._objects, self._use_of = client, objects, use_of
        self.problems: Mapping[str, str] = {}
        self._changed: dict[str, None] = {}
        self._woken = asyncio.Event()

    def changed(self, names: Iterable[str]) -> None:
        """Note pools whose use or validity has changed."""
        self._changed |= dict.fromkeys(names)
        if self._changed:
            self._woken.set()

    async def run(self) -> None:
        """Serve until cancelled."""
        while True:
            await self._woken.wait()
            self._woken.clear()
            names, self._changed = self._changed, {}
            for name in names:
                try:
                    await self._write(name)
                except NotFound:
                    continue
                except Conflict:
                    self.changed([name])
                except (ApiError, OSError, TimeoutError) as error:
                    log.warning("updating a pool's status failed, retrying", pool=name, error=str(error), retry=PAUSE)
                    self.changed([name])
            await asyncio.sleep(PAUSE)

    async def _write(self, name: str) -> None:
        """Raises ApiError."""
        pool = self._objects.get(name, self._namespace)
        if pool is None:
            return
        status = status_of(pool, self._use_of(name), self.problems.get(name, ""), datetime.datetime.now(datetime.UTC))
        if status != pool.get("status"):
            patch = {"metadata": {"resourceVersion": resource_version_of(pool)}, "status": status}
            await self._client.patch(self._objects.resource, name, self._namespace, patch, subresource="status")
