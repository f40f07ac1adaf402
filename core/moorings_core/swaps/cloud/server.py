"""The cluster's cloud beside the API server, and its exchange for another one while the cluster runs.

The cluster file in the ConfigMap kube-system/moorings names the cloud; annotations beside it say which one is in use and which ones are
being left, so that any server goes on where another one has ended. Until the first swap the server's own cluster file counts.
"""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Hashable
from dataclasses import replace
from functools import partial

from moorings_core.client.cloud_view import ADDRESSES, LEFT, CloudView, addresses_by_cloud, ingress_of
from moorings_core.client.informer import Informer
from moorings_core.client.resources import CONFIG_MAPS, SERVICES
from moorings_core.config.addons import Addon, run_addon
from moorings_core.config.backends import create, load
from moorings_core.config.cloud_choice import ERROR, IN_USE, LEAVING, NAME, NAMESPACE, CloudChoice, read_choice, written
from moorings_core.log import get_logger
from moorings_core.ports.backend import Component
from moorings_core.ports.client import Patch
from moorings_core.ports.cloud import OwnsResources, ready_condition
from moorings_core.ports.cluster import CloudConfig
from moorings_core.ports.errors import ApiError, Conflict, reason_of
from moorings_core.ports.objects import Object
from moorings_core.ports.server import ServerContext
from moorings_core.supervise import ChangingComponents, Run, supervise

from .departure import Departure

log = get_logger(__name__)
LEASE = "cloud-controller-manager"
LINGER_SECONDS = 10.0
"""How long a component goes on after its last Service where it can't say when it is done: `metal` deletes Leases"""
Elect = Callable[[str, Run], Run]
"""Returns work that is done in one server at a time, by the name of a Lease"""


class CloudSwap:
    """Runs the clouds' components beside the API server."""

    def __init__(self, context: ServerContext, elect: Elect) -> None:
        self._context, self._elect, self._client = context, elect, context.client
        self._configs = Informer(context.client, CONFIG_MAPS, NAMESPACE, fields=f"metadata.name={NAME}")
        self._first: CloudConfig | None = None
        """What the ConfigMap said when this server started"""
        self._changed = asyncio.Event()
        self._configs.on_change(lambda old, new: self._changed.set())

    async def run(self) -> None:
        """Serve until cancelled."""
        components, following = ChangingComponents("cloud"), asyncio.create_task(self._configs.run())
        try:
            await self._configs.synced(timeout=3600)
            while True:
                self._changed.clear()
                await self._step(components)
                await self._changed.wait()
        finally:
            following.cancel()
            await components.keep({})
            await asyncio.gather(following, return_exceptions=True)

    async def _step(self, components: ChangingComponents) -> None:
        found = self._configs.get(NAME, NAMESPACE)
        choice = read_choice(found)
        in_use = choice.in_use or self._context.config.cloud
        wanted = self._wanted(choice, in_use)
        if found is not None and wanted != in_use:
            try:
                await self._choose(found, choice, in_use, wanted)
            except Conflict:
                pass  # the newer version is on its way
        running: dict[Hashable, Run] = {_key(each, f"left for {in_use.backend}"): partial(self._leave, each) for each in choice.leaving}
        await components.keep(running | {_key(in_use, "in use"): partial(self._serve, in_use)})

    def _wanted(self, choice: CloudChoice, in_use: CloudConfig) -> CloudConfig:
        if choice.chosen is None or choice.in_use is not None or choice.is_asked:
            return choice.chosen or in_use
        self._first = self._first or choice.chosen
        return in_use if choice.chosen.backend == self._first.backend else choice.chosen

    async def _choose(self, found: Object, choice: CloudChoice, in_use: CloudConfig, wanted: CloudConfig) -> None:
        """Write down that another cloud is in use from now on; the watch brings that to all servers and nodes. Raises Conflict."""
        version = found["metadata"]["resourceVersion"]
        if wanted.backend == in_use.backend:
            await self._annotate({IN_USE: json.dumps(written(wanted))}, version)
            return
        try:
            await self._made(wanted)
            before = await self._made(in_use)
        except Exception as error:  # a backend of any package
            text = f"{wanted.backend}: {reason_of(error)}"
            if (found["metadata"].get("annotations") or {}).get(ERROR) != text:
                log.error("the cloud can't be used, keeping the present one", cloud=wanted.backend, error=reason_of(error))
                await self._annotate({ERROR: text}, version)
            return
        leaving = [cloud for cloud in choice.leaving if cloud.backend != wanted.backend]
        if before is not None:
            await self._mark_addresses(in_use.backend)
            leaving.append(in_use)
        await self._annotate({IN_USE: json.dumps(written(wanted)), LEAVING: _listed(leaving), ERROR: None}, version)
        log.info("cloud swapped", cloud=wanted.backend, before=in_use.backend)

    async def _mark_addresses(self, cloud: str) -> None:
        """Note on all Services which addresses are those of the present cloud."""
        patches = []
        for service in (await self._client.list(SERVICES)).items:
            if not _is_served(service, cloud):
                continue
            known, present = addresses_by_cloud(service), ingress_of(service)
            others = [entry for entries in known.values() for entry in entries]
            if own := [entry for entry in present if entry not in others or entry in known.get(cloud, ())]:
                marked = {ADDRESSES: json.dumps(known | {cloud: own}), LEFT: None}
                metadata = service["metadata"]
                patches.append(Patch(SERVICES, metadata["namespace"], metadata["name"], {"metadata": {"annotations": marked}}))
        _log_errors(await self._client.commit(patches) if patches else ())

    async def _unmark(self) -> None:
        """Take the marks off all Services: every address is that of the one cloud again."""
        marked = [each for each in (await self._client.list(SERVICES)).items if ADDRESSES in (each["metadata"].get("annotations") or {})]
        bare = {"metadata": {"annotations": {ADDRESSES: None, LEFT: None}}}
        patches = [Patch(SERVICES, each["metadata"]["namespace"], each["metadata"]["name"], bare) for each in marked]
        _log_errors(await self._client.commit(patches) if patches else ())

    async def _serve(self, cloud: CloudConfig) -> None:
        addon = Addon("cloud", "", cloud.backend, cloud.parameters)
        await run_addon(addon, self._server(cloud, leaving=False), partial(self._elect, LEASE))

    async def _leave(self, cloud: CloudConfig) -> None:
        """Give up a cloud, then forget it."""
        component = await self._made(cloud, leaving=True)
        if component is not None:
            await self._elect(f"{LEASE}-{cloud.backend}", partial(self._depart, cloud, component))()
        while self._is_leaving(cloud):
            found = self._configs.get(NAME, NAMESPACE)
            assert found is not None
            left = [each for each in read_choice(found).leaving if each != cloud]
            if not left:
                await self._unmark()  # first: what is written next ends this task
            try:
                await self._annotate({LEAVING: _listed(left)}, found["metadata"]["resourceVersion"])
                log.info("cloud left", cloud=cloud.backend)
                break
            except Conflict:
                await asyncio.sleep(0.1)  # the newer version is on its way
        await asyncio.Event().wait()  # what was written ends this

    async def _depart(self, cloud: CloudConfig, component: Component) -> None:
        choice = read_choice(self._configs.get(NAME, NAMESPACE))
        successor = await self._made(choice.in_use or self._context.config.cloud) is not None
        working = asyncio.create_task(supervise(f"cloud {cloud.backend}", component.run))
        try:
            await Departure(self._client, cloud.backend, choice.drain, has_successor=successor).run()
            if not isinstance(component, OwnsResources):
                await asyncio.sleep(LINGER_SECONDS)
        finally:
            working.cancel()
            await asyncio.gather(working, return_exceptions=True)
        if isinstance(component, OwnsResources):
            await component.remove_all()

    def _is_leaving(self, cloud: CloudConfig) -> bool:
        return cloud in read_choice(self._configs.get(NAME, NAMESPACE)).leaving

    def _server(self, cloud: CloudConfig, *, leaving: bool) -> ServerContext:
        client = CloudView(self._client, cloud.backend, leaving=leaving)
        return ServerContext(client, replace(self._context.config, cloud=cloud))

    async def _made(self, cloud: CloudConfig, *, leaving: bool = False) -> Component | None:
        """Return a new component of a cloud, which touches nothing before it runs. Raises what the backend raises."""
        await asyncio.to_thread(load, "cloud", cloud.backend)  # an import may take long
        return create("cloud", cloud.backend, self._server(cloud, leaving=leaving), cloud.parameters)

    async def _annotate(self, annotations: Object, version: str) -> None:
        metadata = {"annotations": annotations, "resourceVersion": version}
        await self._client.patch(CONFIG_MAPS, NAME, NAMESPACE, {"metadata": metadata})


def _is_served(service: Object, cloud: str) -> bool:
    """Whether a Service leaves its load balancer to a cloud. One with a class that is not the cloud's has it from another controller."""
    given, conditions = service["spec"].get("loadBalancerClass"), (service.get("status") or {}).get("conditions") or ()
    return given in (None, "", f"moorings.dev/{cloud}") or any(each["type"] == ready_condition(cloud) for each in conditions)


def _key(cloud: CloudConfig, role: str) -> Hashable:
    return cloud.backend, role, json.dumps(dict(cloud.parameters), sort_keys=True, default=str)


def _listed(clouds: list[CloudConfig]) -> str | None:
    return json.dumps([written(cloud) for cloud in clouds]) if clouds else None


def _log_errors(results: object) -> None:
    for result in results if isinstance(results, (list, tuple)) else ():
        if isinstance(result, ApiError):
            log.warning("marking a Service's addresses failed", error=str(result))
