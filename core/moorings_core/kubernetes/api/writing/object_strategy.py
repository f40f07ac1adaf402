"""What the write path asks of a kind: how an object is decoded, prepared, validated and stored.

Built-in kinds and custom resources answer the same questions, so that the write path never asks which of them it has.
Source: upstream's strategies in pkg/registry, and apiextensions pkg/registry/customresource/strategy.go.
"""

from collections.abc import Awaitable, Callable, Sequence
from typing import Any, Protocol

from moorings_core.base.scheme import conversion
from moorings_core.base.scheme.custom_resources.custom_version import CustomVersion
from moorings_core.base.scheme.field_errors import FieldError
from moorings_core.base.scheme.kinds import Kind
from moorings_core.base.scheme.omitempty import fill_empty_fields
from moorings_core.base.scheme.schema import Nulls, check_types, find_unknown, is_clean, prune
from moorings_core.kubernetes.api.cache.watch_cache import put_record
from moorings_core.kubernetes.api.encoding import body_validation
from moorings_core.kubernetes.api.reading.version_conversion import Converter
from moorings_core.kubernetes.api.requests.context import Context
from moorings_core.kubernetes.api.server_side_apply import configuration_validation
from moorings_core.kubernetes.apis import rest
from moorings_core.ports.errors import BadRequest
from moorings_core.ports.objects import Object, Resource
from moorings_core.ports.store import Operation, PutRecord

Work = Callable[[Callable[[Object], Object], Object], Awaitable[Object]]


class ObjectStrategy(Protocol):
    """A kind, as the write path sees it. Two forms of an object: served (in the version of the request) and stored."""

    def decode(self, obj: Object, context: Context, *, partial: bool, applied: bool) -> None:
        """Check the types of a body and drop what the kind does not have, in place. Raises BadRequest, Invalid.

        partial: it is a configuration to apply, and gets no defaults. applied: it is the result of one.
        """

    def served(self, stored: Object) -> Object:
        """Return a stored object in the version of the kind. Raises NeedsConversion."""

    async def present(self, obj: Object, offload: Work) -> Object:
        """Return a created object as the response has it. offload: runs a function beside the event loop if the object is large."""

    def prepare_create(self, obj: Object) -> tuple[Object, Object | None]:
        """Return a new object without what a client may not set, and in its storage version if that differs."""

    def prepare_update(self, new: Object, old: Object, stored: Object, subresource: str) -> tuple[Object, Object | None]:
        """Return an updated object with what this update may not change; old: the stored one as it is served."""

    def validate(
        self, new: Object, old: Object | None, context: Context, wrong: Sequence[FieldError], subresource: str
    ) -> list[FieldError]:
        """Return the errors beside those of `apis.validation`; wrong: what was found before."""

    def to_store(self, obj: Object, kept: Object | None) -> Object:
        """Return an object as it is stored; kept: its content in the storage version, if known."""

    def is_stored_form(self, stored: Object) -> bool:
        """Whether an object is in today's storage version: else a write without a change stores it again."""

    async def convert(self, obj: Object, operation: Operation) -> Operation:
        """Return the operation that stores an object, converted to the storage version where a webhook does that."""


def object_strategy(kind: Kind, converter: Converter) -> ObjectStrategy:
    """Return the strategy for the objects of a kind."""
    return BuiltInStrategy(kind) if kind.custom is None else CustomResourceStrategy(kind.resource, kind.custom, converter)


class BuiltInStrategy:
    """Kinds that upstream has."""

    def __init__(self, kind: Kind) -> None:
        self._resource, self._schema = kind.resource, kind.schema

    def decode(self, obj: Object, context: Context, *, partial: bool, applied: bool) -> None:
        """Check types and fields by the schema of the kind."""
        _set_kind(self._resource, obj)
        _match_kind(self._resource, obj)
        schema = self._schema
        if partial:
            configuration_validation.check(obj, schema)
        nulls: Nulls = []
        if schema is None or (is_clean(obj, schema, nulls) and not context.duplicates):
            for holder, name in nulls:
                holder.pop(name, None)
            obj.setdefault("metadata", {})
            return
        wrong = check_types(obj, schema)
        if wrong:
            raise BadRequest(f"{body_validation.decode_error(obj, self._resource)}: {wrong[0][1]}")
        if not isinstance(obj.get("metadata"), dict):
            obj["metadata"] = {}
        unknown = find_unknown(obj, schema)
        if unknown or context.duplicates:
            body_validation.report_field_errors(unknown, body_validation.decode_error(obj, self._resource), context)
        clean = prune(obj, schema, zeros=partial)
        if clean is not obj:
            obj.clear()
            obj.update(clean)

    def served(self, stored: Object) -> Object:
        """Convert the few that two APIs serve."""
        return conversion.to_served_version(self._resource, stored)

    async def present(self, obj: Object, offload: Work) -> Object:
        """Return the object: it has its defaults."""
        return obj

    def prepare_create(self, obj: Object) -> tuple[Object, Object | None]:
        """Prepare the storage version, and set what Go structures hold without being set."""
        form = conversion.conversion_of(self._resource)
        if form is None:
            rest.prepare_create(self._resource, obj)
            kept = None
        else:
            kept = form.to_kept(obj)
            rest.prepare_create(form.kept, kept)
            obj = form.from_kept(kept)
        if self._schema is not None:
            fill_empty_fields(obj, self._schema)
        return obj, kept

    def prepare_update(self, new: Object, old: Object, stored: Object, subresource: str) -> tuple[Object, Object | None]:
        """Prepare the storage version."""
        if self._schema is not None:
            fill_empty_fields(new, self._schema, old if old is stored else {})
        before, form = conversion.to_storage_version(stored), conversion.conversion_of(self._resource)
        if form is None:
            rest.prepare_update(self._resource, new, before, subresource)
            return new, None
        kept = form.to_kept(new)
        rest.prepare_update(form.kept, kept, before, subresource)
        return form.from_kept(kept), kept

    def validate(
        self, new: Object, old: Object | None, context: Context, wrong: Sequence[FieldError], subresource: str
    ) -> list[FieldError]:
        """Return nothing: the Strategy of the kind has all rules."""
        return []

    def to_store(self, obj: Object, kept: Object | None) -> Object:
        """Return the storage version."""
        stored = conversion.to_storage_version(obj)
        return stored if kept is None else {**kept, "metadata": stored["metadata"]}

    def is_stored_form(self, stored: Object) -> bool:
        """Return True: there is one storage version."""
        return True

    async def convert(self, obj: Object, operation: Operation) -> Operation:
        """Return the operation."""
        return operation


class CustomResourceStrategy:
    """Kinds that a CustomResourceDefinition makes."""

    def __init__(self, resource: Resource, custom: CustomVersion, converter: Converter) -> None:
        self._resource, self._custom, self._converter = resource, custom, converter

    def decode(self, obj: Object, context: Context, *, partial: bool, applied: bool) -> None:
        """Check the metadata, and prune and default the rest by the schema of the definition."""
        _set_kind(self._resource, obj)
        body_validation.match_custom(self._resource, obj)
        if partial:
            configuration_validation.check(obj, self._custom.schema)
        body_validation.prepare_custom(self._custom, self._resource, obj, context, partial=partial, applied=applied)

    def served(self, stored: Object) -> Object:
        """Convert between the versions of the definition."""
        return self._converter.convert_now(self._custom, stored)

    async def present(self, obj: Object, offload: Work) -> Object:
        """Set the defaults that admission may have removed."""
        return await offload(self._custom.present, obj)

    def prepare_create(self, obj: Object) -> tuple[Object, Object | None]:
        """Drop a status that only the subresource writes."""
        rest.prepare_create(self._resource, obj)
        self._custom.prepare_create(obj)
        return obj, None

    def prepare_update(self, new: Object, old: Object, stored: Object, subresource: str) -> tuple[Object, Object | None]:
        """Restore the status, or all but the status."""
        rest.prepare_update(self._resource, new, old, subresource)
        self._custom.prepare_update(new, old, subresource)
        return new, None

    def validate(
        self, new: Object, old: Object | None, context: Context, wrong: Sequence[FieldError], subresource: str
    ) -> list[FieldError]:
        """Validate by the schema and the CEL rules of the definition."""
        found, warnings = self._custom.validate(new, old, subresource, wrong)
        context.warnings.extend(warnings)
        return found

    def to_store(self, obj: Object, kept: Object | None) -> Object:
        """Return the storage version, if only the apiVersion differs."""
        return {**obj, "apiVersion": self._custom.stored_version}

    def is_stored_form(self, stored: Object) -> bool:
        """Whether the definition still has this storage version."""
        return bool(stored["apiVersion"] == self._custom.stored_version)

    async def convert(self, obj: Object, operation: Operation) -> Operation:
        """Have a webhook convert the object."""
        if self._custom.webhook is None or not isinstance(operation, PutRecord):
            return operation
        return put_record(operation.key, await self._converter.stored(self._custom, obj), operation.expect)


def _set_kind(resource: Resource, obj: Object) -> None:
    obj.setdefault("apiVersion", resource.api_version)
    obj.setdefault("kind", resource.kind)


def _match_kind(resource: Resource, obj: Object) -> None:
    """Refuse a body of another kind or version. Raises BadRequest."""
    if obj["kind"] == resource.kind and obj["apiVersion"] == resource.api_version:
        return
    given: Any = str(obj["apiVersion"])
    if given == resource.api_version or given.partition("/")[0] != resource.group:
        text = f'no kind "{obj["kind"]}" is registered for version "{given}"'
    else:
        text = f"the API version in the data ({given}) does not match the expected API version ({resource.api_version})"
    raise BadRequest(f"{body_validation.decode_error(obj, resource)}: {text}")
