"""Follows ClusterNetworkPolicies, whose CRD may be installed late, removed, or never be there."""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress

from moorings_core.base import problems
from moorings_core.base.log import get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.client.informer import Handler, Informer
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, Forbidden, NotFound
from moorings_core.ports.objects import Key, Object, Resource

from .cluster_model import GROUP, VERSIONS

log = get_logger(__name__)
# Seconds between two looks for the CRD; after a failure
PERIOD = 10.0
RETRY = 1.0

MOST_READ = 100
"""Up to so many policies are read directly for a new pod. With more, the watch's are used"""
COMPONENT = "network-policy"
TOPIC = "cluster policies"


async def served_version(client: Client) -> Resource | None:
    """Return the version that the API serves, None without the CRD. Raises ApiError, OSError.

    A missing right matters only if the CRD exists. Discovery shows that to every client.
    """
    for resource in VERSIONS:
        with suppress(NotFound):
            try:
                await client.list(resource, limit=1)
            except Forbidden:
                discovery = await client.document(f"/apis/{resource.api_version}", {})
                if any(entry["name"] == resource.plural for entry in discovery.get("resources") or ()):
                    raise
            else:
                return resource
    return None


class ClusterPolicyWatch:
    """Calls a handler as an informer does. Without the CRD there are no policies."""

    def __init__(self, client: Client, handler: Handler) -> None:
        self._client = client
        self._handler = handler
        self.informer: Informer | None = None
        self._synced = asyncio.Event()
        self._look = asyncio.Event()
        self._failure = ""

    @property
    def items(self) -> Mapping[Key, Object]:
        """Every policy by key."""
        return self.informer.items if self.informer else {}

    async def synced(self) -> None:
        """Wait until the handler has had all policies, or it is known that there are none."""
        await self._synced.wait()

    async def newest(self) -> Sequence[Object]:
        """Return policies that the watch may not have yet. If the CRD is new, `synced` waits for it. Raises ApiError, OSError."""
        if self.informer:
            with suppress(NotFound):
                page = await self._client.list(self.informer.resource, limit=MOST_READ)
                return () if page.continue_ else page.items
        elif await self._is_installed() and not self.informer:
            self._synced.clear()
            self._look.set()
        return ()

    async def _is_installed(self) -> bool:
        try:
            return await served_version(self._client) is not None
        except Forbidden:
            return True

    async def run(self) -> None:
        """Follow until cancelled."""
        try:
            while True:
                self._look.clear()
                if resource := await self._served():
                    await self._follow(resource)
                    continue
                if self._look.is_set():  # a new pod has seen the CRD since this question was sent
                    continue
                self._forget()
                self._synced.set()
                await is_set_within(self._look, PERIOD)
        finally:
            problems.clear(COMPONENT, TOPIC)

    async def _served(self) -> Resource | None:
        while True:
            try:
                resource = await served_version(self._client)
            except Forbidden as error:
                self._synced.clear()
                message = f"no pod can start: grant this node list and watch on clusternetworkpolicies.{GROUP}"
                problems.report(COMPONENT, message, TOPIC)
                log.error("reading ClusterNetworkPolicies is forbidden, so no pod can start", error=str(error))
                await asyncio.sleep(PERIOD)
            except (ApiError, OSError, TimeoutError) as error:
                if not self._synced.is_set():
                    self._report_wait(str(error) or "timeout")
                await asyncio.sleep(RETRY if not self._synced.is_set() else PERIOD)
            else:
                problems.clear(COMPONENT, TOPIC)
                self._failure = ""
                return resource

    def _report_wait(self, failure: str) -> None:
        problems.report(COMPONENT, f"no pod can start until the ClusterNetworkPolicies can be read: {failure}", TOPIC)
        if failure != self._failure:
            log.warning("reading ClusterNetworkPolicies failed, so no pod can start", error=failure)
        self._failure = failure

    async def _follow(self, resource: Resource) -> None:
        """Watch until the API no longer serves this version. Until the next one has synced, its policies stay in force."""
        informer = Informer(self._client, resource)
        async with asyncio.TaskGroup() as tasks:
            task = tasks.create_task(informer.run())
            while True:
                with suppress(TimeoutError):
                    await informer.synced(PERIOD)
                    if self.informer is not informer:
                        self._forget()
                        self.informer = informer
                        informer.on_change(self._handler)
                    self._synced.set()
                    await asyncio.sleep(RETRY if informer.problem else PERIOD)
                if informer.problem and await self._served() != resource:
                    task.cancel()
                    return

    def _forget(self) -> None:
        for policy in self.items.values():
            self._handler(policy, None)
        self.informer = None
