"""Service controller: load balancers for Services of type LoadBalancer, in any cloud.

A change of a Service costs one plan, whatever the number of others. Changes of nodes are taken in together and cost single members, or
a plan for each stack that names nodes.
What exists is read at the start and every few minutes, so that what was changed by hand is mended.
"""

import asyncio
import time
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any

from moorings_cloud.engine.errors import CloudError
from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.log import get_logger
from moorings_core.client.cloud_view import ingress_of
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.resources import SERVICES
from moorings_core.ports.objects import Object, is_deleting

from .balanced_nodes import BalancedNodes
from .context import Cloud
from .member_lists import MemberLists
from .service_sync import LatestServices, ServiceSync
from .services import classes_of, is_changed, needs_cleanup, stack_of, wants_load_balancer, with_mode
from .shared_resources import CLUSTER, SharedResources
from .stack_queue import StackQueue

log = get_logger(__name__)
REMEMBERED = 10_000
"""Stacks that were deleted here and are remembered"""


class FactsReader:
    """Reads the cloud's facts before their time when something is missing from them, such as an address that was reserved a moment ago.

    take: is given what was read.
    """

    def __init__(self, cloud: Cloud, take: Callable[[Any], None]) -> None:
        self._cloud = cloud
        self._take = take
        self._reading = asyncio.Lock()
        self._read_at = 0.0

    async def read(self, since: float) -> None:
        """Return once a read has ended that began after `since` (of time.monotonic). Those who wait share one. Raises CloudError."""
        async with self._reading:
            if self._read_at <= since:
                begun = time.monotonic()
                self._take(await self._cloud.stacks.call(self._cloud.provider.read_facts))
                self._read_at = begun


class ServiceController:
    """Follows Services and nodes."""

    def __init__(self, cloud: Cloud, facts: Any) -> None:
        """facts: what the provider's `read_facts` returned."""
        self._cloud, self.facts = cloud, facts
        self._classes = classes_of(cloud.provider)
        self._services = Informer(cloud.client, SERVICES)
        self._events = EventRecorder(cloud.client, "service-controller")
        self._members = MemberLists(cloud.stacks)
        self._nodes = BalancedNodes(cloud, facts, self._members, self._nodes_changed)
        self.queue = StackQueue(self._handle, cloud.timing.retry)
        self._shared = SharedResources(cloud.provider, cloud.stacks, self._members, self._nodes.view, partial(self.queue.back_off, CLUSTER))
        self._latest = LatestServices(self._services)
        self.sync = ServiceSync(cloud, self._shared, self._members, self._latest, self._events, self._nodes.view, self._renew_facts)
        self.facts_reader = FactsReader(cloud, self.take_facts)
        self._changed_at: dict[str, float] = {}
        """When Services with load balancers were last changed"""
        self._failed: dict[str, None] = {}
        self._cleaned = BoundedCache[str, None](REMEMBERED)
        """Stacks that were deleted here: what turns up of them later is deleted, too"""
        self.started = asyncio.Event()
        """Set once all Services that are there are in the queue"""
        self._services.on_change(self._changed)

    async def run(self) -> None:
        """Serve until cancelled. The informer of nodes has synced."""
        try:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(self._events.run())
                self._nodes.close()  # what is known by now is in the first plans
                self.replan()
                tasks.create_task(self._services.run())
                await self._services.synced(timeout=3600)
                self.started.set()
                tasks.create_task(self.queue.run())
        finally:
            self._nodes.close()

    async def idle(self) -> None:
        """Wait until everything that is due now has been tried, and is told."""
        await self.queue.idle()
        await self._events.flush(timeout=30)

    def replan(self) -> None:
        """Look at all load balancers again: the nodes or the cloud's facts have changed."""
        self._nodes.reset(self.facts)
        self._replan(self._shared.users)

    def check_members(self) -> None:
        """Compare the whole lists of stacks that have followed nodes by single members."""
        for stack in self._members.unchecked:
            self._plan(stack)

    def _nodes_changed(self) -> None:
        if self._nodes.settle():
            self._replan(self._shared.users)
        elif self._shared.error or (self._nodes.has_unknown and self._shared.users):
            self._replan(())
        for stack in [*self._members.due(), *self.sync.unfinished]:
            self.queue.add(stack)

    def _plan(self, stack: str, *, deletes: bool = False) -> None:
        self._members.invalidate(stack)
        self.queue.add(stack, deletes=deletes)

    def _replan(self, stacks: Iterable[str]) -> None:
        self._shared.touch()
        for stack in [CLUSTER, *stacks]:
            self._plan(stack)

    def take_facts(self, facts: Any) -> None:
        """Take in what the provider has read of the cloud."""
        if facts != self.facts:
            self.facts = facts
            self.replan()

    def drifted(self, stack: str) -> None:
        """Look at a stack again of which something is not as it was known."""
        if stack in self._shared.users or stack == CLUSTER:
            self._plan(stack)
        elif stack in self._cleaned or self._latest.get(stack) is not None:
            self._plan(stack, deletes=True)
        else:
            log.warning("cloud resources without a Service, see `moorings cloud sweep`", stack=stack)

    def _changed(self, old: Object | None, new: Object | None) -> None:
        service = new or old
        assert service is not None
        stack = stack_of(service)
        if new is not None and wants_load_balancer(new, self._classes):
            self._shared.use(stack, new)
            self._cleaned.pop(stack, None)
            if old is None or is_changed(old, new) or self._is_foreign_status(stack, old, new):
                self._changed_at[stack] = time.monotonic()
                self._plan(stack)
            return
        self._changed_at.pop(stack, None)
        if new is None:
            self._latest.forget(stack)
        exists = stack in self._cloud.stacks.inventory.stacks
        if exists and new is not None and new["spec"].get("type") == "LoadBalancer":
            self._shared.use(stack, new)  # what it shares stays until it is gone
        if exists or stack in self._shared.users or (new is not None and self._waits_for_end(stack, new)):
            self._plan(stack, deletes=True)

    def _waits_for_end(self, stack: str, service: Object) -> bool:
        """Whether a Service waits for the end of its load balancer.

        A finalizer that comes back after that is the one of the cloud that the cluster moves to: two clouds would write in turns for ever.
        """
        is_new = stack not in self._cleaned or is_deleting(service)
        return is_new and needs_cleanup(service, self._classes)

    def _is_foreign_status(self, stack: str, old: Object, new: Object) -> bool:
        """Whether somebody else has written the addresses."""
        after = ingress_of(new)
        return ingress_of(old) != after and with_mode(after) != self.sync.given.get(stack)

    async def _handle(self, stack: str) -> float | None:
        if stack == CLUSTER:
            await self._handle_shared()
            return None
        try:
            delay = await self.sync.sync(stack)
        except CloudError:
            self._failed[stack] = None
            raise
        self._failed.pop(stack, None)
        if stack not in self._shared.users:
            self._cleaned[stack] = None
            if self._failed:  # it may have waited for what was given back
                self._plan(next(iter(self._failed)))
        if not self._shared.is_planned or (self._nodes.has_unknown and self._shared.users):
            self._plan(CLUSTER)
        return delay

    async def _renew_facts(self, stack: str) -> None:
        await self.facts_reader.read(self._changed_at.get(stack, 0.0))

    async def _learn_machines(self) -> None:
        """Read the facts for nodes that are newer than they. A node that they still lack is not asked for again before it changes."""
        self._nodes.has_unknown = False
        try:
            await self.facts_reader.read(time.monotonic())
        except CloudError:
            self._nodes.has_unknown = True
            raise

    async def _handle_shared(self) -> None:
        """Keep what is shared; who has failed meanwhile may have lacked it."""
        if self._nodes.has_unknown and self._shared.users:
            await self._learn_machines()
        was_missing = self._shared.error is not None
        await self._shared.sync()
        for stack in list(self._failed) if was_missing else ():
            self._plan(stack)
