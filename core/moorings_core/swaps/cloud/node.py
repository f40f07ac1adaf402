"""The cloud's component on a node, and while the cluster moves to another cloud also that of the one that it leaves."""

from __future__ import annotations

import asyncio
from collections.abc import Hashable
from dataclasses import replace
from functools import partial

from moorings_core.client.cloud_view import CloudView
from moorings_core.client.cluster_file_informer import cluster_file_informer
from moorings_core.client.cluster_passwords import read_passwords
from moorings_core.config.addons import Addon, run_addon
from moorings_core.config.cloud_choice import FILE, NAME, NAMESPACE, read_choice, with_passwords
from moorings_core.config.passwords import extract_passwords
from moorings_core.ports.cluster import CloudConfig
from moorings_core.ports.node import NodeContext
from moorings_core.ports.objects import Object
from moorings_core.supervise import ChangingComponents, Run


class CloudSwap:
    """Runs on a node what its clouds have there, as the servers decide: see `cli.cloud_swap`."""

    def __init__(self, context: NodeContext) -> None:
        self._context = context
        self._configs = cluster_file_informer(context.client)
        self._changed = asyncio.Event()
        self._configs.on_change(lambda old, new: self._changed.set())

    async def run(self) -> None:
        """Serve until cancelled."""
        components, following = ChangingComponents("cloud"), asyncio.create_task(self._configs.run())
        try:
            while True:
                found = self._configs.get(NAME, NAMESPACE)
                choice = read_choice(found)
                wanted: dict[Hashable, Run] = {
                    cloud.backend: partial(self._run_chosen, cloud, found, leaving=True) for cloud in choice.leaving
                }
                if choice.in_use is None:  # without the API the file of the start says what to do
                    own = self._context.config.cloud
                    wanted[own.backend] = partial(self._run, own, leaving=False)
                else:
                    wanted[choice.in_use.backend] = partial(self._run_chosen, choice.in_use, found, leaving=False)
                await components.keep(wanted)
                await self._changed.wait()
                self._changed.clear()
        finally:
            following.cancel()
            await components.keep({})
            await asyncio.gather(following, return_exceptions=True)

    async def _run_chosen(self, cloud: CloudConfig, found: Object | None, *, leaving: bool) -> None:
        """Run a cloud of the annotations in `found`, whose passwords are in the Secret, or still in the cluster file beside them."""
        _, own = extract_passwords(((found or {}).get("data") or {}).get(FILE, ""))
        await self._run(with_passwords(cloud, await read_passwords(self._context.client) | own), leaving=leaving)

    async def _run(self, cloud: CloudConfig, *, leaving: bool) -> None:
        context = replace(
            self._context,
            client=CloudView(self._context.client, cloud.backend, leaving=leaving),
            config=replace(self._context.config, cloud=cloud),
        )
        await run_addon(Addon("cloud", "", cloud.backend, cloud.parameters), context)
