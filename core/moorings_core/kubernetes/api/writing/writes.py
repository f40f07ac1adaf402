"""Create, update, patch and delete: from a decoded object to a commit. The same for HTTPS and in-process callers.

A write reads the cache, decides (`write_planner`), and commits (`committer`) with the revision it read as precondition (optimistic
concurrency); if that fails, an unconditional write retries and a conditional one returns Conflict.
"""

from __future__ import annotations

import functools
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import replace
from typing import Any, TypeVar

from moorings_core.base.scheme.field_errors import required
from moorings_core.base.scheme.kinds import Kind
from moorings_core.base.scheme.validation import FieldError, to_invalid
from moorings_core.kubernetes.api.admission import Admission
from moorings_core.kubernetes.api.allocation.allocation_hooks import Allocators
from moorings_core.kubernetes.api.allocation.service_transaction import ServiceAllocator
from moorings_core.kubernetes.api.cache.collection import Collection
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.formats.json_body import deep_copy
from moorings_core.kubernetes.api.offload import Offload
from moorings_core.kubernetes.api.reading.version_conversion import Converter, NeedsConversion
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.kubernetes.api.requests.context import Context
from moorings_core.kubernetes.api.server_side_apply import update_tracking
from moorings_core.kubernetes.api.server_side_apply.apply import apply_configuration
from moorings_core.kubernetes.api.server_side_apply.managed_fields import APPLY, Manager
from moorings_core.kubernetes.api.tunnels.service_resolver import EndpointResolver
from moorings_core.kubernetes.apis.registry import strategy_of
from moorings_core.ports.client import PatchType
from moorings_core.ports.errors import AlreadyExists, BadRequest, Conflict
from moorings_core.ports.objects import Key, Object, Resource, resource_version_of, uid_of
from moorings_core.ports.store import PreconditionFailed, Store
from moorings_core.ports.timestamps import now

from .committer import AddressLost, Committer
from .object_strategy import object_strategy
from .patcher import ANY_VERSION, patch_object
from .pod_status import is_pod_status, keeping_spec, patches_only_status
from .write_planner import Change, WritePlanner

PATCH_OPTIONS = Resource("meta.k8s.io", "v1", "patchoptions", "PatchOptions", False)
NAME_TRIES = 5
TRIES = 1000
T = TypeVar("T")


class Writer:
    """The write path."""

    def __init__(
        self, cache: WatchCache, store: Store, admission: Admission, services: ServiceAllocator, converter: Converter | None = None
    ) -> None:
        self._cache, self.admission = cache, admission
        self._converter = converter or Converter(EndpointResolver(cache))
        self._allocators = Allocators(services)
        self.planner = WritePlanner(cache, admission, self._allocators, self._converter)
        self.committer = Committer(cache, store, admission.quotas, self._allocators, self._converter)
        self.offload = Offload()

    async def create(self, kind: Kind, namespace: str, body: Object, context: Context, *, applying: bool = False) -> Object:
        """Create an object and return it as stored; body becomes part of it. applying: it has its managedFields already."""
        generated = not body.get("metadata", {}).get("name") and body.get("metadata", {}).get("generateName")
        again, place = generated or self._allocators.of(kind.resource).contended, (context.user.name, context.size)
        await self.admission.wait_for_dependencies(kind.resource, namespace, body)
        for attempt in range(NAME_TRIES):
            given = await self.offload.call(*place, deep_copy, body) if again else body
            pending = await self.offload.run(*place, self.planner.plan_create(kind, namespace, given, context, applying=applying))
            try:
                made = await self.committer.commit(pending, context)
                return await object_strategy(kind, self._converter).present(made, functools.partial(self.offload.call, *place))
            except AddressLost:  # another server gave the address or the port to its Service first
                if attempt == NAME_TRIES - 1:
                    raise
            except AlreadyExists:
                if not generated or attempt == NAME_TRIES - 1:
                    raise
        raise AssertionError("unreachable")

    async def update(self, kind: Kind, key: Key, body: Object, context: Context, subresource: str = "") -> Object:
        """Replace an object, or create it where the kind allows that."""
        given = body.get("metadata", {})
        _match_name(given, key)
        if not subresource and strategy_of(kind.resource).allows_create_on_update and self._collection(kind.resource).get(key) is None:
            context.created_name = key.name
            given.pop("resourceVersion", None)
            return await self.create(kind, key.namespace, body, context)
        if given.get("resourceVersion") == ANY_VERSION:
            del given["resourceVersion"]
        conditional = bool(given.get("resourceVersion"))
        if not conditional and not strategy_of(kind.resource).allows_unconditional_update:
            self.planner.stored(kind.resource, key)  # NotFound comes before other errors
            raise to_invalid(replace(kind.resource, kind=kind.resource.plural), key.name, [_required_version()])
        change = self.replacement(kind, key, body, subresource)
        return await self._change(kind, key, change, context, subresource, conditional=conditional)

    def replacement(self, kind: Kind, key: Key, body: Object, subresource: str) -> Change:
        """Return the change that replaces the stored object by body, if its resourceVersion and uid still match."""
        given = body.get("metadata", {})

        def change(old: Object) -> Object:
            version, uid = given.get("resourceVersion"), given.get("uid")
            if version and version != resource_version_of(old):
                raise status_errors.conflict(kind.resource, key.name)
            if uid and uid != uid_of(old):
                text = f"Precondition failed: UID in precondition: {uid}, UID in object meta: {uid_of(old)}"
                raise status_errors.conflict(kind.resource, key.name, text)
            if is_pod_status(kind.resource, subresource) and body.get("spec") is old["spec"]:
                return keeping_spec(deep_copy, body)
            return deep_copy(body)

        return change

    async def patch(self, kind: Kind, key: Key, patch: Any, patch_type: PatchType, context: Context, subresource: str = "") -> Object:
        """Change part of an object."""
        if patch_type == "apply":
            return (await self.apply(kind, key, patch, context, subresource))[0]
        metadata = patch.get("metadata") if isinstance(patch, Mapping) else None
        conditional = isinstance(metadata, Mapping) and metadata.get("resourceVersion") not in (None, "", ANY_VERSION)
        change = self.patch_function(kind, key, patch, patch_type, subresource, strict=context.options.field_validation == "Strict")
        return await self._change(kind, key, change, context, subresource, conditional=conditional)

    async def apply(self, kind: Kind, key: Key, config: Any, context: Context, subresource: str = "") -> tuple[Object, bool]:
        """Apply a configuration server-side; return (object, whether it is new). Raises BadRequest, Conflict."""
        if not context.options.field_manager:
            raise to_invalid(PATCH_OPTIONS, "", [required("fieldManager", "is required for apply patch")])
        if not isinstance(config, dict) or not isinstance(config.get("metadata", {}), dict):
            raise BadRequest("the configuration is not an object")
        manager = Manager(context.options.field_manager, APPLY, kind.resource.api_version, subresource)
        who = (context.user.name, context.size)
        config, pruned, given = await self.offload.call(*who, self._opened, kind, key, config, context, subresource)
        if not subresource and self._collection(kind.resource).get(key) is None:
            empty: Object = {"metadata": {}}
            new = await self.offload.call(
                *who, apply_configuration, empty, pruned, kind.schema, manager, force=True, now=now(), given=given
            )
            if uid := config["metadata"].get("uid"):
                text = f"uid mismatch: the provided object specified uid {uid}, and no existing object was found"
                raise status_errors.conflict(kind.resource, key.name, text)
            return await self.create(kind, key.namespace, new, context, applying=True), True

        def change(old: Object) -> Object:
            version = config["metadata"].get("resourceVersion")
            if version not in (None, "", ANY_VERSION, resource_version_of(old)):
                raise status_errors.conflict(kind.resource, key.name)
            return deep_copy(apply_configuration(old, pruned, kind.schema, manager, force=context.options.force, now=now(), given=given))

        return await self._change(kind, key, change, context, subresource, conditional=False, applying=True), False

    def _opened(self, kind: Kind, key: Key, config: Object, context: Context, subresource: str) -> tuple[Object, Object, Object]:
        """Return a checked configuration, and the part of it that may change: without unknown fields, and as it was sent."""
        config = deep_copy(config)
        config.setdefault("metadata", {}).setdefault("name", key.name)
        _match_name(config["metadata"], key)
        given = update_tracking.writable_part(kind, deep_copy(config), subresource)
        self.planner.prepare_body(kind, config, context, partial=True)
        return config, update_tracking.writable_part(kind, config, subresource), given

    def patch_function(self, kind: Kind, key: Key, patch: Any, patch_type: PatchType, subresource: str, *, strict: bool = False) -> Change:
        """Return the change that a patch makes."""
        change = functools.partial(patch_object, kind, key, patch=patch, patch_type=patch_type, strict=strict)
        if is_pod_status(kind.resource, subresource) and patches_only_status(patch, patch_type):
            return functools.partial(keeping_spec, change)
        return change

    async def mutate(
        self, kind: Kind, key: Key, change: Change, context: Context, subresource: str = "", *, applying: bool = False
    ) -> Object:
        """Change an object by a function of its stored state, retrying on conflicts. applying: the function sets managedFields."""
        return await self._change(kind, key, change, context, subresource, conditional=False, applying=applying)

    async def delete(self, kind: Kind, key: Key, context: Context) -> tuple[Object, bool]:
        """Delete an object; return (object, whether it is gone for good)."""

        async def attempt() -> tuple[Object, bool]:
            planning = self.planner.plan_delete(kind, key, context)
            pending = await self.offload.run(context.user.name, self._size(kind, key, context), planning)
            return await self.committer.commit(pending, context), pending.removed

        return await self.with_retries(attempt, once=bool(context.options.version))

    async def _change(
        self, kind: Kind, key: Key, change: Change, context: Context, subresource: str, *, conditional: bool, applying: bool = False
    ) -> Object:
        async def attempt() -> Object:
            planning = self.planner.plan_change(kind, key, change, context, subresource, applying=applying)
            pending = await self.offload.run(context.user.name, self._size(kind, key, context), planning)
            return await self.committer.commit(pending, context)

        return await self.with_retries(attempt, once=conditional)

    def _size(self, kind: Kind, key: Key, context: Context) -> int:
        """Return how large a change is: what a client sent, or what is stored."""
        found = self._collection(kind.resource).get(key)
        return context.size if found is None else max(context.size, len(found.value))

    async def with_retries(self, attempt: Callable[[], Awaitable[T]], *, once: bool) -> T:
        """Retry on conflicts, once the cache has the conflicting change. A conditional write has one attempt (once).

        A lost address or node port is retried even then: the object is unchanged, so its client would wait for a newer version in vain.
        """
        for _ in range(TRIES):
            try:
                return await attempt()
            except NeedsConversion as need:
                await self._converter.resolve(need)
                continue
            except Conflict as error:
                cause = error.__cause__
                is_final = once and not isinstance(error, AddressLost)
                if is_final or not isinstance(cause, PreconditionFailed) or self._cache.revision < cause.have:
                    raise
                lost = error
        raise lost

    def _collection(self, resource: Resource) -> Collection:
        return self._cache.collection(resource.group, resource.plural)


def _match_name(metadata: Object, key: Key) -> None:
    if metadata.get("name", key.name) != key.name:
        raise BadRequest(f"the name of the object ({metadata['name']}) does not match the name on the URL ({key.name})")


def _required_version() -> Any:
    return FieldError("FieldValueInvalid", "metadata.resourceVersion", "Invalid value: 0: must be specified for an update")
