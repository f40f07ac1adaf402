"""The storage drivers of a node: they come and go with the cluster's configuration, while pods run."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from functools import partial
from typing import Any

from yaml import YAMLError

from moorings_core.client.cluster_file_informer import cluster_file_informer
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.client.resources import NODES
from moorings_core.config import ConfigError
from moorings_core.config.backends import create, load
from moorings_core.config.cloud_choice import FILE, NAME, NAMESPACE
from moorings_core.config.cluster_file import parse
from moorings_core.config.passwords import insert_passwords
from moorings_core.config.storage_choice import ERROR, Drivers, drivers, kept_drivers
from moorings_core.config.yaml_reader import parse_document
from moorings_core.log import get_logger
from moorings_core.ports.errors import ApiError, reason_of
from moorings_core.ports.node import NodeContext
from moorings_core.supervise import ChangingComponents

log = get_logger(__name__)
STABLE_SECONDS = 5.0
"""After so long a driver that had failed counts as running"""


class StorageSwap:
    """Runs a driver for each backend, and says on the Node why one does not run."""

    def __init__(self, context: NodeContext) -> None:
        self._context = context
        self._configs = cluster_file_informer(context.client)
        self._changed = asyncio.Event()
        self._configs.on_change(lambda old, new: self._changed.set())
        self._wanted: Drivers | None = None
        self._errors: dict[str, str] = {}
        self._reported: str | None = None

    async def run(self) -> None:
        """Serve until cancelled."""
        components, following = ChangingComponents("storage"), asyncio.create_task(self._configs.run())
        try:
            while True:
                await self._changed.wait()
                self._changed.clear()
                try:
                    wanted = await self._read()
                    await components.keep({(name, repr(given)): partial(self._serve, name, given) for name, given in wanted.items()})
                    await self._report()
                except ApiError as error:  # the drivers go on
                    log.warning("following the storage configuration failed, retrying", error=str(error))
                    asyncio.get_running_loop().call_later(1, self._changed.set)
        finally:
            following.cancel()
            await components.keep({})
            await asyncio.gather(following, return_exceptions=True)

    async def _read(self) -> Drivers:
        """Return the drivers to run; a configuration that is gone or wrong changes nothing. Raises ApiError."""
        found = self._configs.get(NAME, NAMESPACE)
        if found is not None and FILE in (found.get("data") or {}):
            passwords = await read_passwords(self._context.client)
            try:
                config = parse(parse_document(insert_passwords(found["data"][FILE], passwords), FILE))
                self._wanted = drivers(config.storage, kept_drivers(found))
            except (ConfigError, YAMLError) as error:
                log.warning("the cluster's configuration is invalid, storage stays as it is", error=str(error))
        wanted = drivers(self._context.config.storage, {}) if self._wanted is None else self._wanted
        self._errors = {name: why for name, why in self._errors.items() if name in wanted}
        return wanted

    async def _serve(self, backend: str, parameters: Mapping[str, Any]) -> None:
        recovering = asyncio.get_running_loop().call_later(STABLE_SECONDS, self._note, backend, "")
        try:
            await asyncio.to_thread(load, "storage", backend)  # an import may take long
            await create("storage", backend, self._context, parameters).run()
        except Exception as error:
            self._note(backend, reason_of(error))
            raise
        finally:
            recovering.cancel()

    def _note(self, backend: str, why: str) -> None:
        if self._errors.get(backend, "") != why:
            self._errors[backend] = why
            self._changed.set()

    async def _report(self) -> None:
        text = "; ".join(f"{name}: {why}" for name, why in sorted(self._errors.items()) if why)
        if text != self._reported:
            await self._context.client.patch(NODES, self._context.name, "", {"metadata": {"annotations": {ERROR: text or None}}})
            self._reported = text
