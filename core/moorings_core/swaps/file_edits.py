"""Turns an edit of the cloud or the store in the stored cluster file into a BackendSwap."""

import asyncio

from moorings_core.base import problems
from moorings_core.base.command_errors import SwapTimeout
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.informer import Informer
from moorings_core.client.resources import BACKEND_SWAPS, CONFIG_MAPS
from moorings_core.config import ConfigError
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, annotations_of, resource_version_of

from . import stored_file
from .backend_swap import Spec, phase_of
from .choice import Choice, Section
from .requests import SwapRefused, run_swap
from .steps import ServerSteps


class FileEdits:
    """Follows one port's section. Each edit is tried once."""

    def __init__(self, client: Client, port: str, steps: ServerSteps, swaps: Informer) -> None:
        self._client = client
        self._section = Section(port)
        self._steps = steps
        self._swaps = swaps
        self._tried: Choice | None = None

    async def run(self) -> None:
        """Serve until cancelled."""
        changed = asyncio.Event()
        configs = Informer(self._client, CONFIG_MAPS, NAMESPACE, fields=f"metadata.name={NAME}")
        configs.on_change(lambda old, new: changed.set())
        self._swaps.on_change(lambda old, new: changed.set() if new and phase_of(new).is_final else None)
        following = asyncio.create_task(configs.run())
        try:
            while True:
                await changed.wait()
                changed.clear()
                if config_map := configs.get(NAME, NAMESPACE):
                    await self._follow(config_map)
        finally:
            following.cancel()
            await asyncio.gather(following, return_exceptions=True)
            problems.clear(self._section.port, "edit")

    async def _follow(self, config_map: Object) -> None:
        section = self._section
        try:
            wanted = section.read((config_map.get("data") or {}).get(FILE, ""))
        except ConfigError as error:
            await self._say(config_map, Choice(), str(error))
            return
        shown = section.split_passwords(wanted)[0]
        if not self._steps.is_asked_for(config_map, wanted) or shown == section.split_passwords(self._steps.in_use(config_map))[0]:
            self._tried = None
            await self._say(config_map, wanted, "")
        elif shown != self._tried and await self._is_settled(config_map):
            wanted = section.with_passwords(wanted, await read_passwords(self._client))
            self._tried = shown
            try:
                await run_swap(self._client, Spec(port=section.port, backend=wanted.backend, parameters=wanted.parameters, replace=True))
            except (SwapRefused, SwapTimeout) as error:
                await self._say(config_map, wanted, str(error))

    async def _is_settled(self, config_map: Object) -> bool:
        """Whether the difference is not one that a swap is causing, or has caused since the cache saw the file."""
        swaps = (await self._client.list(BACKEND_SWAPS)).items
        if any(swap["spec"]["port"] == self._section.port and not phase_of(swap).is_final for swap in swaps):
            return False
        newest = await self._client.get(CONFIG_MAPS, NAME, NAMESPACE)
        return bool(resource_version_of(newest) == resource_version_of(config_map))

    async def _say(self, config_map: Object, wanted: Choice, error: str) -> None:
        port = self._section.port
        problems.report(port, error and f"the configured {port} is not in use: {error}", "edit")
        annotations = self._steps.annotations(wanted, error)
        if any(annotations_of(config_map).get(key) != value for key, value in annotations.items()):
            await stored_file.annotate(self._client, annotations)
