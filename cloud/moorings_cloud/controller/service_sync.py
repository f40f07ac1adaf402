"""One Service: its load balancer, its finalizer, its status and its events are brought to what it asks for.

The finalizer is there before the first call that makes something. To delete takes nothing but the inventory: no build that fails, no quota
and no odd Service keeps a Service from going.
"""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress

from moorings_cloud.engine.errors import AccessDenied, CloudError, ForeignResource, InvalidConfiguration, QuotaExceeded, ResourceInUse
from moorings_cloud.engine.model import Observed, Resource
from moorings_cloud.engine.provider import ClusterView
from moorings_cloud.engine.stacks import StackError
from moorings_core.base.log import get_logger
from moorings_core.client.cloud_view import ingress_of
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.resources import SERVICES
from moorings_core.ports.cloud import ready_condition
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.objects import Object, is_deleting, resource_version_of, uid_of

from .context import Cloud
from .member_lists import MemberLists
from .service_status import PENDING, READY, Readiness, failure, status_patch
from .services import (
    FINALIZER,
    classes_of,
    has_finalizer,
    is_changed,
    is_ours,
    key_of_stack,
    stack_of,
    wants_load_balancer,
    with_mode,
)
from .shared_resources import SharedResources

log = get_logger(__name__)
# How often a load balancer is looked at that has no address yet, and one that has and does not serve yet: AWS needs minutes for that
POLL_SECONDS = 5.0
START_SECONDS = 30.0

LASTING_ERRORS = (InvalidConfiguration, QuotaExceeded, ForeignResource, AccessDenied, ResourceInUse)
"""Errors that the next try is unlikely to cure"""
IN_USE_SECONDS = 600.0
"""How long a cloud may say that something is in use by what was deleted. AWS holds security groups for some minutes"""


class LatestServices:
    """Services as they are known: what was written here counts before the watch has brought it."""

    def __init__(self, informer: Informer) -> None:
        self._informer = informer
        self._written: dict[str, Object] = {}

    def get(self, stack: str) -> Object | None:
        """Return the Service of a stack, None where there is none."""
        key = key_of_stack(stack)
        known, written = self._informer.get(key.name, key.namespace), self._written.get(stack)
        if known is None or written is None or uid_of(known) != uid_of(written) or _version(known) >= _version(written):
            self._written.pop(stack, None)
            return known
        return written

    def wrote(self, service: Object) -> Object:
        """Note the answer to a write, and return it."""
        self._written[stack_of(service)] = service
        return service

    def forget(self, stack: str) -> None:
        """Note that a Service is gone."""
        self._written.pop(stack, None)


def _version(obj: Object) -> int:
    """Return a resourceVersion as the number it is: needed only to tell older from newer (KEP-5504)."""
    return int(resource_version_of(obj))


class ServiceSync:
    """What is done for one Service. view: returns the cluster as load balancers are built from it."""

    def __init__(
        self,
        cloud: Cloud,
        shared: SharedResources,
        members: MemberLists,
        services: LatestServices,
        events: EventRecorder,
        view: Callable[[], ClusterView],
        renew_facts: Callable[[str], Awaitable[None]],
    ) -> None:
        """renew_facts: makes the facts at least as new as the last change of a stack's Service."""
        self._client, self._provider, self._stacks = cloud.client, cloud.provider, cloud.stacks
        self._shared, self._services, self._events, self._view = shared, services, events, view
        self._members = members
        self._renew_facts = renew_facts
        self._done: dict[str, Object] = {}
        """Services as they were when their load balancers were last as they should be"""
        self.given: dict[str, Sequence[Object]] = {}
        """The addresses that were written into statuses"""
        self.unfinished: dict[str, None] = {}
        """Stacks whose last sync failed or is under way: other nodes may be what they need"""
        self._starting: dict[str, set[str]] = {}
        """Stacks that do not serve yet, with the types of which that can be seen"""
        self._in_use: dict[str, float] = {}
        """Since when something of a stack can't be deleted as something else still refers to it"""
        self._condition, self._classes = ready_condition(cloud.provider.name), classes_of(cloud.provider)

    async def sync(self, stack: str) -> float | None:
        """Do what is due, return in how many seconds to look again. Raises CloudError, ApiError: try again later."""
        if await self._followed(stack):
            return None
        service = self._services.get(stack)
        if service is not None and wants_load_balancer(service, self._classes):
            return await self._ensure(stack, service)
        self._members.forget(stack)
        await self._clean(stack, service)
        return None

    async def _followed(self, stack: str) -> bool:
        """Change single members of a load balancer that serves; return whether that was all."""
        if stack in self.unfinished or self._starting.get(stack):
            return False
        if changed := await self._members.follow(stack):
            self._events.event(self._done[stack], "Normal", "UpdatedLoadBalancer", "Updated load balancer with new hosts")
        return changed is not None

    async def _ensure(self, stack: str, service: Object) -> float | None:
        view = self._view()
        self.unfinished[stack] = None
        try:
            desired = self._provider.load_balancer(service, view)
        except InvalidConfiguration as error:
            with suppress(CloudError):  # the Service's own error is the one to tell
                await self._renew_facts(stack)
            if self._view().facts is not view.facts:
                return None  # new facts have every Service planned again
            await self._failed(service, error)
            await self._close_if_too_open(stack, service, view)
            return None
        with self._members.applying(stack, desired, view.nodes):
            return await self._apply(stack, service, desired, view)

    async def _apply(self, stack: str, service: Object, desired: Sequence[Resource], view: ClusterView) -> float | None:
        if not has_finalizer(service):
            service = await self._patch(service, {"metadata": {"finalizers": [FINALIZER]}})
        await self._shared.ready()
        settled = self._stacks.is_settled(stack, desired)
        if not settled and not ingress_of(service):
            self._events.event(service, "Normal", "EnsuringLoadBalancer", "Ensuring load balancer")
        if not view.nodes:
            self._events.event(service, "Warning", "UnAvailableLoadBalancer", "There are no available nodes for LoadBalancer", every=3600)
        try:
            observed = await self._made(stack, desired, settled=settled)
        except CloudError as error:
            await self._failed(service, self._with_cause(error))
            if isinstance(error, StackError) and any(isinstance(cause, LASTING_ERRORS) for cause in error.errors):
                await self._close_if_too_open(stack, service, view)
            if isinstance(error, StackError) and error.permanent:
                return None
            raise
        return await self._serve(stack, service, observed, changed=not settled)

    async def _close_if_too_open(self, stack: str, service: Object, view: ClusterView) -> None:
        """Close a load balancer that could not be updated, if it admits clients that its Service excludes. Raises CloudError."""
        observed = self._stacks.inventory.stack(stack)
        if changes := self._provider.closure(service, observed, view):
            await self._stacks.apply(stack, [resource for resource in changes.values() if resource], only=changes.keys())
            released = {old.outputs.get("address") for old in observed if self._stacks.inventory.get(old.key) is None}
            self.given[stack] = [entry for entry in ingress_of(service) if entry.get("ip", "") not in released]
            if self.given[stack] != ingress_of(service):  # the cloud may give these addresses to another load balancer
                await self._patched(service, {"status": {"loadBalancer": {"ingress": self.given[stack] or None}}}, "status")
            text = "The load balancer is closed until the Service's access restrictions can be applied"
            self._events.event(service, "Warning", "LoadBalancerClosed", text, every=3600)

    async def _made(self, stack: str, desired: Sequence[Resource], *, settled: bool) -> Sequence[Observed]:
        if not settled:
            return await self._stacks.apply(stack, desired)
        if types := self._starting.get(stack):
            await self._stacks.refresh(*types, age=min(POLL_SECONDS, START_SECONDS) / 2)
        return self._stacks.inventory.stack(stack)

    async def _serve(self, stack: str, service: Object, observed: Sequence[Observed], *, changed: bool) -> float | None:
        """Write the status, and say what was done."""
        ingress = self._provider.ingress(service, observed)
        starting = {each.type for each in observed if not ingress or each.outputs.get("state", "active") != "active"}
        self._starting[stack] = starting
        self.given[stack] = with_mode(list(ingress))
        if patch := status_patch(service, self._condition, ingress or None, READY if ingress and not starting else PENDING):
            service = await self._patch(service, patch, subresource="status")
        before = self._done.get(stack)
        if changed and before is not None and not is_changed(before, service):
            self._events.event(service, "Normal", "UpdatedLoadBalancer", "Updated load balancer with new hosts")
        elif changed:
            self._events.event(service, "Normal", "EnsuredLoadBalancer", "Ensured load balancer")
        if changed or (before is not None and is_changed(before, service)):
            for text in self._provider.warnings(service):
                self._events.event(service, "Warning", "UnsupportedConfiguration", text, every=3600)
        self._done[stack] = service
        del self.unfinished[stack]
        return None if not starting else START_SECONDS if ingress else POLL_SECONDS

    async def _clean(self, stack: str, service: Object | None) -> None:
        """Delete everything of a stack, then let the Service go. Its addresses go first: nobody is to be sent to what ends."""
        existed = bool(self._stacks.inventory.stack(stack))
        ours = service if service is not None and is_ours(service, self._classes) else None
        if existed and service is not None:
            self._events.event(service, "Normal", "DeletingLoadBalancer", "Deleting load balancer", every=3600)
        if ours is not None and (existed or has_finalizer(ours)) and not is_deleting(ours):
            ours = await self._patched(ours, status_patch(ours, self._condition, (), None), "status")
        try:
            await self._stacks.apply(stack, ())
        except CloudError as error:
            if service is not None and self._is_trouble(stack, error):
                self._events.event(service, "Warning", "DeleteLoadBalancerFailed", f"Error deleting load balancer: {error}")
            raise
        if ours is not None and has_finalizer(ours):
            await self._patched(ours, {"metadata": {"$deleteFromPrimitiveList/finalizers": [FINALIZER]}})
        if existed and service is not None:
            self._events.event(service, "Normal", "DeletedLoadBalancer", "Deleted load balancer")
        self._shared.release(stack)
        for known in (self._done, self.given, self._in_use, self._starting, self.unfinished):
            known.pop(stack, None)

    def _is_trouble(self, stack: str, error: CloudError) -> bool:
        """Whether an error is worth a warning: clouds let go of what they have deleted only after minutes."""
        if not isinstance(error, StackError) or not all(isinstance(each, ResourceInUse) for each in error.errors):
            return True
        now = self._stacks.inventory.clock
        return now - self._in_use.setdefault(stack, now) > IN_USE_SECONDS

    async def _patched(self, service: Object, patch: Object | None, subresource: str = "") -> Object | None:
        """Return a Service after a patch, None where it is gone meanwhile."""
        try:
            return await self._patch(service, patch, subresource) if patch else service
        except NotFound:
            return None

    async def _failed(self, service: Object, error: CloudError) -> None:
        """Say in events and in the condition why there is no load balancer, or why it is not as it should be."""
        before = self._done.get(stack_of(service))
        if before is not None and not is_changed(before, service):
            text = f"Error updating load balancer with new hosts, error: {error}"
            self._events.event(service, "Warning", "UpdateLoadBalancerFailed", text)
        else:
            self._events.event(service, "Warning", "SyncLoadBalancerFailed", f"Error syncing load balancer: {error}")
        await self._say(service, failure(error))

    async def _say(self, service: Object, readiness: Readiness) -> None:
        if patch := status_patch(service, self._condition, None, readiness):
            try:
                await self._patch(service, patch, subresource="status")
            except ApiError as error:  # the error that it is about counts more
                log.warning("writing a Service's condition failed", service=stack_of(service), error=str(error))

    def _with_cause(self, error: CloudError) -> CloudError:
        """Return an error with that of the shared resources before it, which may be behind it."""
        shared = self._shared.error
        if isinstance(error, StackError) and isinstance(shared, StackError) and not error.permanent:
            return StackError([*shared.failed, *error.failed])
        return error

    async def _patch(self, service: Object, patch: Object, subresource: str = "") -> Object:
        """Patch a Service, but no other of its name. Raises ApiError."""
        metadata = service["metadata"]
        whole = {**patch, "metadata": {**patch.get("metadata", {}), "uid": metadata["uid"]}}
        found = await self._client.patch(
            SERVICES, metadata["name"], metadata["namespace"], whole, type="strategic", subresource=subresource
        )
        return self._services.wrote(found)
