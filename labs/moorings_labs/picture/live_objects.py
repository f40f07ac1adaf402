"""The objects that the dashboard shows, kept current by watches, and whether they are stale."""

import asyncio
import time
from contextlib import suppress
from pathlib import Path

from moorings_core.base.tasks import cancel_all
from moorings_core.client import resources
from moorings_core.client.http import HttpClient
from moorings_core.client.informer import Informer
from moorings_core.client.paging import PAGE
from moorings_core.config import cluster_map
from moorings_core.ports.errors import MooringsError, NotFound
from moorings_core.ports.objects import Object

from .scene import Objects, collection_name

PROBE_SECONDS = 1.0
SILENCE_SECONDS = 3.0
WATCHED = (
    resources.NODES,
    resources.PODS,
    resources.SERVICES,
    resources.ENDPOINT_SLICES,
    resources.PERSISTENT_VOLUME_CLAIMS,
    resources.PERSISTENT_VOLUMES,
    resources.BACKEND_SWAPS,
)


class LiveObjects:
    """A watch of a frozen or cut-off server is merely silent, so the server is probed, and all watches start again after a failure."""

    def __init__(self, kubeconfig: Path) -> None:
        self._kubeconfig = kubeconfig
        self._informers: list[Informer] = []
        self._confirmed = ""
        self._cause = "waiting for the API server"

    @property
    def objects(self) -> Objects:
        """The last known objects."""
        return {collection_name(informer.resource): list(informer.items.values()) for informer in self._informers}

    @property
    def problem(self) -> str:
        """Why the objects may be stale; "" while they are current."""
        age = f"as of {self._confirmed}" if self._confirmed else "unknown"
        return self._cause and f"{self._cause}. Pods, Services, volumes and swaps are {age}; power and faults are live."

    async def run(self) -> None:
        """Follow the API until cancelled."""
        while True:
            try:
                await self._follow()
            except (MooringsError, OSError) as error:
                self._cause = f"the API server does not answer ({str(error) or 'timeout'})"
            await asyncio.sleep(PROBE_SECONDS)

    async def _follow(self) -> None:
        client = HttpClient.from_kubeconfig(self._kubeconfig)
        tasks: list[asyncio.Task[None]] = []
        try:
            informers = await _informers(client)
            tasks = [asyncio.create_task(informer.run()) for informer in informers]
            while True:
                async with asyncio.timeout(SILENCE_SECONDS):
                    await client.list(resources.NAMESPACES, limit=1)
                for informer, task in zip(informers, tasks, strict=True):
                    if informer.problem or task.done():
                        raise ConnectionError(informer.problem or f"the watch of {informer.resource.plural} has ended")
                if all(informer.has_synced for informer in informers):
                    self._informers = informers
                    self._confirmed = time.strftime("%H:%M:%S %Z")
                    self._cause = ""
                await asyncio.sleep(PROBE_SECONDS)
        finally:
            await cancel_all(tasks)
            await client.close()


async def _informers(client: HttpClient) -> list[Informer]:
    informers = [Informer(client, resources.CONFIG_MAPS, cluster_map.NAMESPACE, fields=f"metadata.name={cluster_map.NAME}")]
    for resource in WATCHED:
        with suppress(NotFound):  # upstream's API server has no swaps
            async with asyncio.timeout(SILENCE_SECONDS):
                await client.list(resource, limit=1)
            informers.append(Informer(client, resource, page=PAGE, transform=_slim))
    return informers


def _slim(obj: Object) -> Object:
    return {**obj, "metadata": {key: value for key, value in obj["metadata"].items() if key not in ("managedFields", "annotations")}}
