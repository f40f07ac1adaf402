"""The API without HTTP: cache, reads, writes and the subresources that are more than a part of an object."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import replace

from moorings_core.base.scheme.kinds import Kind, Scheme, built_in
from moorings_core.base.scheme.schema import named
from moorings_core.client.resources import POD_DISRUPTION_BUDGETS
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import BadRequest
from moorings_core.ports.objects import Key, Object, Resource
from moorings_core.ports.store import Store
from moorings_core.ports.timestamps import now

from .admission import Admission, Attributes
from .allocation.service_transaction import ServiceAllocator
from .cache.collection import Stored
from .cache.watch_cache import WatchCache
from .reading.reads import Reader
from .reading.version_conversion import Converter
from .requests import status_errors
from .requests.context import SYSTEM, Context
from .server_side_apply.apply import apply_configuration
from .server_side_apply.managed_fields import APPLY, Manager
from .tunnels.service_resolver import EndpointResolver
from .writing.committer import Pending
from .writing.eviction import Evictions
from .writing.scale import VERSION, apply_scale, check_scale, managed_fields_of_scale, managers, replicas_path, scale_of
from .writing.write_options import decode_delete_options
from .writing.write_planner import Change
from .writing.writes import Writer

AggregatedGet = Callable[[str, Mapping[str, str]], Awaitable[Object]]
"""elsewhere(path, query) -> the document; raises ApiError"""


class RestStorage:
    """What HTTPS and in-process clients share."""

    def __init__(self, config: ClusterConfig, store: Store, scheme: Scheme | None = None) -> None:
        self.config, self.store = config, store
        self.scheme = scheme or built_in(config.server.feature_gates)
        self.cache = WatchCache(store)
        self.reader = Reader(self.cache, store)
        self.services = ServiceAllocator(self.cache, config.services)
        self.resolver = EndpointResolver(self.cache)
        self.converter = Converter(self.resolver)
        self.admission = Admission(self.cache, store, config, self.scheme, self.resolver)
        self.writer = Writer(self.cache, store, self.admission, self.services, self.converter)
        self.evictions = Evictions(self.cache, self.writer)
        self.aggregated_get: AggregatedGet = _nowhere
        """Reads from aggregated API servers"""

    def kind(self, resource: Resource) -> Kind:
        """Return a kind by its resource. Raises NotFound."""
        found = self.scheme.lookup(resource.group, resource.version, resource.plural)
        if found is None:
            raise status_errors.no_resource()
        return found

    async def get(self, resource: Resource, key: Key, subresource: str = "") -> Object:
        """Return an object, or its scale."""
        (found,) = await self.convert(resource, [self.reader.get(resource, key)])
        if subresource == "scale":
            return scale_of(resource, found)
        return found

    async def convert(self, resource: Resource, items: Sequence[Stored], user: str = SYSTEM.name) -> list[Object]:
        """Return stored objects in the version of a resource. Raises ApiError."""
        if not self.converter.converts(resource):
            return [item.object for item in items]
        showing = self.converter.present(resource, [item.object for item in items])
        return await self.writer.offload.run(f"{user} reads", max((len(item.value) for item in items), default=0), showing)

    async def create_subresource(self, resource: Resource, key: Key, name: str, body: Object, context: Context) -> Object:
        """Create a binding or an eviction."""
        if name == "eviction" and resource.plural == "pods":
            await self._evict(resource, key, body, context)
        else:

            async def attempt() -> Object:
                return await self.writer.committer.commit(await self.plan_subresource(resource, key, name, body, context), context)

            await self.writer.with_retries(attempt, once=False)
        return {"kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success", "code": 201}

    async def plan_subresource(self, resource: Resource, key: Key, name: str, body: Object, context: Context) -> Pending:
        """Decide on a binding of a pod."""
        if resource.plural != "pods" or name != "binding":
            raise status_errors.method_not_allowed()
        if (body.get("metadata") or {}).get("name", "") != key.name:
            raise BadRequest("name in URL does not match name in Binding object")
        attributes = Attributes("CREATE", resource, key, body, None, context, name, kind=("", "v1", "Binding"))
        await self.admission.mutate(attributes)
        pending = self.writer.planner.plan_binding(resource, key, attributes.new, context)
        await self.admission.validate(attributes)
        return pending

    async def admit(self, resource: Resource, key: Key, subresource: str, body: Object, context: Context) -> Object:
        """Run admission on a body that is not stored, and return it. Raises Forbidden and the errors of webhooks."""
        sub = self.kind(resource).subresources[subresource]
        attributes = Attributes("CREATE", resource, key, body, None, context, subresource, kind=(sub.group, sub.version, sub.kind))
        await self.admission.mutate(attributes)
        await self.admission.validate(attributes)
        return attributes.new

    async def connect(self, resource: Resource, key: Key, subresource: str, kind: str, options: Object, context: Context) -> None:
        """Run admission for a CONNECT request. Raises Forbidden and the errors of webhooks."""
        body = {"kind": kind, "apiVersion": "v1", **options}
        attributes = Attributes("CONNECT", resource, key, body, None, context, subresource, kind=("", "v1", kind))
        await self.admission.connect(attributes)

    async def _evict(self, resource: Resource, key: Key, body: Object, context: Context) -> None:
        attributes = Attributes("CREATE", resource, key, body, None, context, "eviction", kind=("policy", "v1", "Eviction"))
        await self.admission.mutate(attributes)
        if (attributes.new.get("metadata") or {}).get("name", key.name) != key.name:
            raise BadRequest("name in URL does not match name in Eviction object")
        await self.admission.validate(attributes)
        given = attributes.new.get("deleteOptions") or {}
        await self.evictions.evict(self.kind(resource), self.kind(POD_DISRUPTION_BUDGETS), key, _with_options(context, given))

    async def update_scale(self, resource: Resource, key: Key, change: Change, context: Context) -> Object:
        """Set the replicas of a workload to what a change makes of its scale."""
        place = replicas_path(self.kind(resource))

        def changed(old: Object) -> Object:
            scale = change(scale_of(resource, old))
            check_scale(resource, old, scale)
            return apply_scale(old, scale, place)

        return scale_of(resource, await self.writer.mutate(self.kind(resource), key, changed, context, "scale"))

    async def apply_scale(self, resource: Resource, key: Key, config: Object, context: Context) -> Object:
        """Apply a scale server-side. Raises Conflict if another manager has set other replicas."""
        kind = self.kind(resource)
        place, who = replicas_path(kind), Manager(context.options.field_manager, APPLY, VERSION, "scale")

        def changed(old: Object) -> Object:
            entries, scale = old["metadata"].get("managedFields") or [], scale_of(resource, old)
            scale["metadata"]["managedFields"] = managers(entries, place)
            scale = apply_configuration(
                scale, config, named("io.k8s.api.autoscaling.v1.Scale"), who, force=context.options.force, now=now()
            )
            check_scale(resource, old, scale)
            new = apply_scale(old, scale, place)
            new["metadata"]["managedFields"] = managed_fields_of_scale(
                entries, scale["metadata"]["managedFields"], resource.api_version, place
            )
            return new

        return scale_of(resource, await self.writer.mutate(kind, key, changed, context, "scale", applying=True))


def _with_options(context: Context, body: Object) -> Context:
    """Return a context with the DeleteOptions of an eviction; both share their warnings."""
    return replace(context, options=decode_delete_options(body, context.options))


async def _nowhere(path: str, query: Mapping[str, str]) -> Object:
    raise status_errors.no_resource()
