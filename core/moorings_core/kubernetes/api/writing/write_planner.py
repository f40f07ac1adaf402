"""Decides on writes: defaults, admission, validation. Nothing is stored yet.

Source: upstream's apiserver pkg/registry/rest, create.go, update.go and delete.go.
"""

from collections.abc import Callable
from typing import Any

from moorings_core.base.limits import LARGE_BYTES
from moorings_core.base.scheme import conversion
from moorings_core.base.scheme.kinds import Kind
from moorings_core.base.scheme.validation import to_invalid
from moorings_core.kubernetes.api.admission import Admission, Attributes
from moorings_core.kubernetes.api.allocation.allocation_hooks import NOTHING, Allocators
from moorings_core.kubernetes.api.cache.collection import Collection, Stored
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache, put_record, store_key
from moorings_core.kubernetes.api.encoding import body_validation
from moorings_core.kubernetes.api.formats.json_body import equal
from moorings_core.kubernetes.api.name_generator import generate_name, new_uid
from moorings_core.kubernetes.api.offload import on_loop
from moorings_core.kubernetes.api.reading.version_conversion import Converter
from moorings_core.kubernetes.api.requests import status_errors
from moorings_core.kubernetes.api.requests.context import Context
from moorings_core.kubernetes.api.server_side_apply import update_tracking
from moorings_core.kubernetes.apis import rest, warnings
from moorings_core.kubernetes.apis.registry import strategy_of
from moorings_core.kubernetes.apis.validation import validate_create, validate_status, validate_update
from moorings_core.ports.errors import ApiError, BadRequest
from moorings_core.ports.objects import Key, Object, Resource, resource_version_of, uid_of
from moorings_core.ports.store import DeleteRecord
from moorings_core.ports.timestamps import now

from . import deletions
from .committer import Pending
from .device_admin_access import admin_access, admin_access_given
from .lease_renewal import is_lease, renewed
from .object_strategy import object_strategy
from .pod_binding import bind
from .pod_status import is_pod_status
from .scale import apply_scale, replicas_path, scale_of

Change = Callable[[Object], Object]
"""change(stored object) -> the new one, which shares nothing with it; for the exception see `pod_status`"""


class WritePlanner:
    """Turns a request into a Pending write."""

    def __init__(self, cache: WatchCache, admission: Admission, allocators: Allocators, converter: Converter) -> None:
        self._cache, self._admission, self._allocators, self._converter = cache, admission, allocators, converter

    async def plan_create(self, kind: Kind, namespace: str, obj: Object, context: Context, *, applying: bool = False) -> Pending:
        """Decide on a creation; obj becomes part of the result. applying: it has its managedFields already."""
        resource, strategy = kind.resource, object_strategy(kind, self._converter)
        self.prepare_body(kind, obj, context, applied=applying)
        metadata = obj["metadata"]
        if resource.namespaced:
            _match_namespace(metadata, namespace)
        else:
            metadata.pop("namespace", None)
        versioned = bool(metadata.get("resourceVersion"))
        for field in (*rest.OWNED, "resourceVersion"):
            metadata.pop(field, None)
        rest.set_defaults(resource, obj)
        if not applying:
            update_tracking.record_create(kind, obj, context)
        key = Key(metadata.get("namespace", ""), metadata.get("name", ""))
        attributes = Attributes("CREATE", resource, key, obj, None, context)
        await self._admission.mutate(attributes)
        obj = attributes.new
        metadata = obj["metadata"]
        if not metadata.get("name") and metadata.get("generateName"):
            metadata["name"] = generate_name(metadata["generateName"])
        metadata["uid"], metadata["creationTimestamp"] = context.uid or new_uid(), now()
        if context.reads_warnings:
            context.warnings.extend(warnings.of_given(resource, obj))
        obj, kept = strategy.prepare_create(obj)
        attributes.object = obj
        if context.guard is not None:
            context.guard("CREATE", resource, "", obj, None)
        key = attributes.key = Key(key.namespace, metadata.get("name", ""))
        exists = self._collection(resource).get(key)
        if (allocator := self._allocators.of(resource)) is not NOTHING:
            on_loop(allocator.allocate_for_create, obj, None if exists is None else exists.object, dry_run=context.options.dry_run)
        wrong = [*admin_access(self._cache, resource, obj), *(validate_create(resource, obj) if context.validates else ())]
        self._check(resource, obj, [*wrong, *strategy.validate(obj, None, context, wrong, "")])
        _warn(context, resource, obj, None)
        charge = await self._validate(attributes)  # policies and webhooks refuse before the store does
        if versioned and not context.options.dry_run:  # the store would refuse it, but a dry run does not reach the store
            self._allocators.release(resource, obj)
            raise ApiError("resourceVersion should not be set on objects to be created", reason="")
        if exists is not None:
            self._allocators.release(resource, obj)
            raise status_errors.already_exists(resource, key.name, going="deletionTimestamp" in exists.object["metadata"])
        put = body_validation.record(store_key(resource.group, resource.plural, key), strategy.to_store(obj, kept), context)
        return Pending(resource, obj, put, strategy=strategy, charge=charge, related=self._allocators.records(resource, obj))

    async def plan_delete(self, kind: Kind, key: Key, context: Context, *, admitted: bool = False) -> Pending:
        """Decide on a deletion: at once, or graceful if there are finalizers or a running pod. admitted: admission is skipped."""
        resource, options = kind.resource, context.options
        stored = self.stored(resource, key)
        obj = stored.object
        if context.guard is not None:
            context.guard("DELETE", resource, "", None, obj)
        attributes = Attributes("DELETE", resource, key, None, conversion.to_served_version(resource, obj), context)
        if not admitted:
            await self._admission.mutate(attributes)
        if options.uid and options.uid != uid_of(obj):
            text = f"the UID in the precondition ({options.uid}) does not match the UID in record ({uid_of(obj)}). "
            raise status_errors.precondition(resource, key.name, text + "The object might have been deleted and then recreated")
        if options.version and options.version != (have := resource_version_of(obj)):
            text = f"the ResourceVersion in the precondition ({options.version}) does not match the ResourceVersion in record ({have}). "
            raise status_errors.precondition(resource, key.name, text + "The object might have been modified")
        if not admitted:
            await self._admission.validate(attributes)
        place = store_key(resource.group, resource.plural, key)
        if context.reads_warnings and not options.propagation:
            context.warnings.extend(warnings.of_deletion(resource))
        strategy = strategy_of(resource)
        finalizers = deletions.finalizers(obj, options.propagation, strategy.default_propagation)
        if strategy.begin_deletion is not None and "deletionTimestamp" not in obj["metadata"]:
            marked = strategy.begin_deletion(obj, finalizers, now())
            return Pending(resource, marked, put_record(place, marked, stored.revision))
        grace = deletions.grace(strategy, obj, options.grace)
        if grace is None:
            return Pending(resource, obj, None)
        if not finalizers and grace == 0 and not deletions.is_held(strategy, obj):
            record, related = DeleteRecord(place, stored.revision), self._allocators.records(resource, None, obj)
            response = obj if strategy.deletion_response is None else strategy.deletion_response(obj)
            return Pending(resource, response, record, removed=True, related=related)
        marked = deletions.mark_deleted(strategy, obj, finalizers, grace)
        operation = None if marked == obj else put_record(place, marked, stored.revision)
        return Pending(resource, marked, operation)

    async def plan_change(
        self, kind: Kind, key: Key, change: Change, context: Context, subresource: str = "", *, applying: bool = False
    ) -> Pending:
        """Decide on an update or patch of the stored object; applying: the change sets managedFields."""
        resource, strategy = kind.resource, object_strategy(kind, self._converter)
        stored = self.stored(resource, key)
        old = strategy.served(stored.object)
        new = change(old)
        if is_lease(resource) and not applying and (renewal := self._plan_renewal(resource, key, new, stored, context)) is not None:
            return renewal
        if keeps_spec := is_pod_status(resource, subresource) and new.get("spec") is old["spec"]:
            new["spec"] = {}
        self.prepare_body(kind, new, context, applied=applying)
        new["metadata"].setdefault("name", key.name)
        if resource.namespaced:
            _match_namespace(new["metadata"], key.namespace)
        rest.set_defaults(resource, new)
        if keeps_spec:
            new["spec"] = old["spec"]
        if not applying:
            update_tracking.record_update(kind, new, old, context, subresource)
        attributes = self._update_of(kind, key, new, old, context, subresource)
        await self._admission.mutate(attributes)
        scale = subresource == "scale"
        new = apply_scale(new, attributes.new, replicas_path(kind)) if scale else attributes.new
        new, kept = strategy.prepare_update(new, old, stored.object, subresource)
        if context.guard is not None:
            context.guard("UPDATE", resource, subresource, new, old)
        if subresource != "status" and (allocator := self._allocators.of(resource)) is not NOTHING:
            on_loop(allocator.allocate_for_update, new, old, dry_run=context.options.dry_run)
        validate_subresource = strategy_of(resource).validate_subresource_update if subresource not in ("", "status", "scale") else None
        if validate_subresource is not None:
            self._check(resource, new, [*validate_create(resource, new), *validate_subresource(new, old, subresource)])
        elif subresource == "status":
            self._check(resource, new, [*admin_access_given(self._cache, resource, new, old), *validate_status(resource, new, old)])
        else:
            self._check(resource, new, validate_update(resource, new, old))
        self._check(resource, new, strategy.validate(new, old, context, (), subresource))
        if subresource in ("", "scale"):
            _warn(context, resource, new, old)
        elif subresource == "status" and context.reads_warnings:
            context.warnings.extend(warnings.of_status(resource, new))
        attributes.object = scale_of(resource, new) if scale else new
        charge = await self._validate(attributes)
        new["metadata"]["resourceVersion"] = resource_version_of(old)
        place = store_key(resource.group, resource.plural, key)
        if deletions.is_deletion_complete(strategy_of(resource), new):
            related = self._allocators.records(resource, None, old)
            return Pending(resource, new, DeleteRecord(place, stored.revision), removed=True, related=related)
        if equal(new, old) and strategy.is_stored_form(stored.object):
            return Pending(resource, old, None)
        put = body_validation.record(place, strategy.to_store(new, kept), context, stored)
        return Pending(resource, new, put, strategy=strategy, charge=charge, related=self._allocators.records(resource, new, old))

    def _plan_renewal(self, resource: Resource, key: Key, new: Object, stored: Stored, context: Context) -> Pending | None:
        """Decide on an update that only renews a Lease; None for any other, and where a policy or a webhook has to see it."""
        if context.duplicates or self._admission.concerns("UPDATE", resource, "", key.namespace):
            return None
        lease = renewed(new, stored.object, update_tracking.name_of(context)) if len(stored.value) <= LARGE_BYTES else None
        if lease is None:
            return None
        if context.guard is not None:
            context.guard("UPDATE", resource, "", lease, stored.object)
        return Pending(resource, lease, put_record(store_key(resource.group, resource.plural, key), lease, stored.revision))

    def plan_binding(self, resource: Resource, key: Key, binding: Object, context: Context) -> Pending:
        """Decide on the binding of a pod, which admission sees as a creation of its own: only the binding's fields are validated."""
        stored = self.stored(resource, key)
        new = bind(resource, key, stored.object, binding)
        if context.guard is not None:
            context.guard("UPDATE", resource, "binding", new, stored.object)
        return Pending(resource, new, put_record(store_key(resource.group, resource.plural, key), new, stored.revision))

    @staticmethod
    def _update_of(kind: Kind, key: Key, new: Object, old: Object, context: Context, subresource: str) -> Attributes:
        """Return what admission sees of an update."""
        resource = kind.resource
        if subresource != "scale":
            return Attributes("UPDATE", resource, key, new, old, context, subresource)
        scales = (scale_of(resource, new), scale_of(resource, old))
        return Attributes("UPDATE", resource, key, *scales, context, subresource, kind=("autoscaling", "v1", "Scale"))

    async def _validate(self, attributes: Attributes) -> Attributes | None:
        """Run validating admission on a write as it would be stored; return its quota charge."""
        try:
            await self._admission.validate(attributes)
            return self._admission.quotas.charge(attributes)
        except BaseException:
            self._allocators.release(attributes.resource, attributes.new)
            raise

    def prepare_body(self, kind: Kind, obj: Object, context: Context, *, partial: bool = False, applied: bool = False) -> None:
        """Check types and fields and drop what the schema does not know.

        partial: it is a configuration to apply, and gets no defaults. applied: it is the result of one.
        """
        object_strategy(kind, self._converter).decode(obj, context, partial=partial, applied=applied)

    def _check(self, resource: Resource, obj: Object, errors: list[Any]) -> None:
        if errors:
            self._allocators.release(resource, obj)
            raise to_invalid(resource, obj["metadata"].get("name", ""), errors)

    def stored(self, resource: Resource, key: Key) -> Stored:
        """Return a stored object. Raises NotFound."""
        found = self._collection(resource).get(key)
        if found is None:
            raise status_errors.not_found(resource, key.name)
        return found

    def _collection(self, resource: Resource) -> Collection:
        return self._cache.collection(resource.group, resource.plural)


def _warn(context: Context, resource: Resource, new: Object, old: Object | None) -> None:
    """Add warnings for fields that are valid but discouraged."""
    if context.reads_warnings:
        context.warnings.extend(warnings.of_write(resource, new, old))


def _match_namespace(metadata: Object, namespace: str) -> None:
    given = metadata.setdefault("namespace", namespace)
    if given != namespace:
        raise BadRequest("the namespace of the provided object does not match the namespace sent on the request")
