"""The registered DRA drivers. One that is gone loses its ResourceSlices, so that its devices are allocated no more.

Source: upstream's pkg/kubelet/cm/dra/plugin/dra_plugin_manager.go. Upstream also deletes all slices of the node when it starts; here a
driver has the same time to register then as after its own restart.
"""

import asyncio
import time
from collections.abc import Sequence
from pathlib import Path

from moorings_core.base.log import get_logger
from moorings_core.base.values import names
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.lookup import delete_exactly
from moorings_core.client.resources import RESOURCE_SLICES
from moorings_core.kubernetes.kubelet.csi.client import is_listening
from moorings_core.ports.client import Client
from moorings_core.ports.objects import name_of

from .health import HealthCache
from .plugin import DraError, DraPlugin

log = get_logger(__name__)
WIPE_SECONDS = 30.0
CHECK_SECONDS = 5.0
HEALTH_RETRY_SECONDS = 5.0
HEALTH_STREAMS = 256


class Drivers:
    """The instances of each driver, and their streams of device health."""

    def __init__(self, client: Client, node: str, health: HealthCache) -> None:
        self._client, self._node, self._health = client, node, health
        self._instances: dict[str, list[DraPlugin]] = {}
        self._wipe_at: dict[str, float] = {}
        self._checks: KeyedWorker[str] = KeyedWorker("presence of a DRA driver", self._check)
        self._streams: KeyedWorker[str] = KeyedWorker("device health", self._watch_health, at_once=HEALTH_STREAMS)

    async def run(self) -> None:
        """Work until cancelled."""
        async with asyncio.TaskGroup() as tasks:
            for work in (self._checks, self._streams, self._health.expiry):
                tasks.create_task(work.run())

    def register(self, name: str, endpoint: Path, services: Sequence[str]) -> DraPlugin:
        """Add an instance; closing it removes it. Raises DraError."""
        if names.subdomain(name.lower()):
            raise DraError(f"the name of a DRA driver has to be a DNS subdomain: {name[:100]!r}")
        plugin = DraPlugin(name, endpoint, services, self._remove)
        self._instances.setdefault(name, []).append(plugin)
        self._checks.add(name)
        self._streams.add(name)
        return plugin

    def get(self, name: str) -> DraPlugin:
        """Return the newest instance of a driver, of those that listen if any does. Raises DraError."""
        if name not in self._instances:
            raise DraError(f"DRA driver {name} is not registered")
        return max(reversed(self._instances[name]), key=lambda plugin: plugin.is_listening)

    def expect(self, name: str) -> None:
        """Have the slices of a driver deleted unless it is there in time."""
        self._checks.add(name)

    def _remove(self, plugin: DraPlugin) -> None:
        self._instances[plugin.name].remove(plugin)
        if not self._instances[plugin.name]:
            del self._instances[plugin.name]
        self.expect(plugin.name)

    async def _check(self, name: str) -> float | None:
        if await self._is_there(name):
            self._wipe_at.pop(name, None)
            return CHECK_SECONDS
        if (left := self._wipe_at.setdefault(name, time.monotonic() + WIPE_SECONDS) - time.monotonic()) > 0:
            return min(left, CHECK_SECONDS)
        await self._wipe(name)
        del self._wipe_at[name]
        return CHECK_SECONDS if name in self._instances else None

    async def _is_there(self, name: str) -> bool:
        for plugin in list(self._instances.get(name, ())):
            plugin.is_listening = await is_listening(plugin.endpoint)
        return any(plugin.is_listening for plugin in self._instances.get(name, ()))

    async def _wipe(self, name: str) -> None:
        for each in (await self._client.list(RESOURCE_SLICES, fields=f"spec.nodeName={self._node},spec.driver={name}")).items:
            if not await self._is_there(name):
                await delete_exactly(self._client, RESOURCE_SLICES, each)
                log.info("ResourceSlice of a gone driver deleted", driver=name, slice=name_of(each))

    async def _watch_health(self, name: str) -> float | None:
        if name not in self._instances or not self.get(name).health_service:
            return None
        try:
            async for report in self.get(name).watch_health():
                self._health.update(name, report)
        except DraError as error:
            if error.code == "UNIMPLEMENTED":
                return None
            log.debug("stream of device health ended", driver=name, error=str(error))
        finally:
            self._health.clear(name)
        return HEALTH_RETRY_SECONDS
