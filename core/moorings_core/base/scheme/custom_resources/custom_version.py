"""One version of a custom kind: how its objects are decoded, defaulted, validated and shown."""

from __future__ import annotations

import copy
import functools
import time
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import orjson

from moorings_core.base.limits import LARGE_BYTES
from moorings_core.base.monitoring.histogram import evaluations
from moorings_core.base.scheme.field_errors import FieldError, invalid
from moorings_core.base.scheme.printer_column import Column
from moorings_core.base.scheme.schema import check_types, find_unknown, named
from moorings_core.base.scheme.schema import prune as prune_built_in
from moorings_core.ports.objects import Object, condition_status

from . import printer_columns, pruning, value_validation
from .schema import METADATA, CustomSchema
from .version_priority import sorted_versions

if TYPE_CHECKING:
    from .cel_rules import RuleNode

BLOCKING = ("FieldValueNotSupported", "FieldValueRequired", "FieldValueTypeInvalid", "FieldValueTooLong", "FieldValueTooMany")
"""Errors after which no rules are run: rules may assume the types and bounds of the schema"""
UNCHECKED = "some validation rules were not checked because the object was invalid; correct the existing errors to complete validation"
MAX_REPLICAS = 2**31 - 1


class CustomVersion:
    """One version of a custom kind: how its objects are read, written and shown."""

    def __init__(self, crd: Object, version: Object) -> None:
        self.name: str = version["name"]
        self.group: str = crd["spec"]["group"]
        self.storage: str = next(v["name"] for v in crd["spec"]["versions"] if v.get("storage"))
        self.raw: Object = (version.get("schema") or {}).get("openAPIV3Schema") or {}
        self.conversion: Object = crd["spec"].get("conversion") or {}
        subresources = version.get("subresources") or {}
        self.has_status = subresources.get("status") is not None
        self.scale: Object | None = subresources.get("scale")
        self.selectable = tuple(f["jsonPath"].removeprefix(".") for f in version.get("selectableFields") or ())
        self.deprecation = _deprecation(crd, version)
        self.terminating = condition_status(crd, "Terminating") == "True"
        self.list_kind: str = crd["spec"]["names"]["listKind"]
        self._columns = version.get("additionalPrinterColumns") or ()
        # most schemas have no default: their text says so in a tenth of the time, which others wait for
        self.defaulting = b'"default"' in orjson.dumps(self.raw) and pruning.has_defaults(self.raw)

    @functools.cached_property
    def schema(self) -> CustomSchema:
        """The nodes of its schema."""
        return CustomSchema(self.raw, root=True)

    @functools.cached_property
    def columns(self) -> tuple[Column, ...]:
        """The columns of its tables."""
        return printer_columns.columns_of(self._columns)

    @functools.cached_property
    def rules(self) -> RuleNode | None:
        """Its CEL rules, None for none."""
        from .structural_schema import has_rules

        if not has_rules(self.raw):
            return None
        from .cel_rules import RuleNode

        return RuleNode(self.raw, root=True)

    @property
    def webhook(self) -> Object | None:
        """The webhook that converts between versions; None: only the apiVersion differs."""
        return (self.conversion.get("webhook") or {}) if self.conversion.get("strategy") == "Webhook" else None

    @property
    def stored_version(self) -> str:
        """The apiVersion that its objects are stored in."""
        return f"{self.group}/{self.storage}"

    def decode(self, obj: Object, *, fill: bool = True, nulls: bool = False) -> tuple[list[str], list[str]]:
        """Decode a body as an object of this version, in place; return (errors of its metadata, paths of unknown fields).

        nulls: those that may not be are kept, to be refused.
        """
        metadata = obj.get("metadata")
        obj["metadata"] = metadata = metadata if isinstance(metadata, dict) else {}
        node = named(METADATA)
        wrong = [text for _, text in check_types(metadata, node)]
        if wrong:
            return wrong, []
        unknown = find_unknown(metadata, node, "metadata")
        obj["metadata"] = prune_built_in(metadata, node)
        unknown += pruning.prune(obj, self.raw, resource=True)
        if fill:
            pruning.set_defaults(obj, self.raw, nulls=nulls)
        return [], sorted(unknown)

    def present(self, obj: Object) -> Object:
        """Return a stored object of this version with the defaults that came after it was stored. Without any it is the same."""
        if not self.defaulting and obj["apiVersion"] == f"{self.group}/{self.name}":
            return obj
        text = orjson.dumps(obj)  # a copy through it takes a quarter of the time; of a large object it would hold up other threads
        own = orjson.loads(text) if len(text) <= LARGE_BYTES else copy.deepcopy(obj)
        made = {**own, "apiVersion": f"{self.group}/{self.name}"}
        pruning.set_defaults(made, self.raw)
        return made

    def prepare_create(self, obj: Object) -> None:
        """Clear what a client may not set on a new object."""
        if self.has_status:
            obj.pop("status", None)

    def prepare_update(self, new: Object, old: Object, subresource: str) -> None:
        """Restore what this update may not change, and count generations: anything but metadata makes a new one."""
        if subresource == "status":
            kept = {k: v for k, v in new["metadata"].items() if k in ("managedFields", "resourceVersion")}
            status = new.get("status")
            new.clear()
            new.update({k: v for k, v in old.items() if k != "status"})
            new["metadata"] = {k: v for k, v in old["metadata"].items() if k != "managedFields"} | kept
            if status is not None:
                new["status"] = status
            return
        if self.has_status:
            if "status" in old:
                new["status"] = old["status"]
            else:
                new.pop("status", None)
        changed = not value_validation.equal({**new, "metadata": None}, {**old, "metadata": None})
        known = old["metadata"].get("generation", 1)
        new["metadata"]["generation"] = known + 1 if changed else known

    def validate(
        self, new: Object, old: Object | None, subresource: str = "", wrong: Sequence[FieldError] = ()
    ) -> tuple[list[FieldError], list[str]]:
        """Validate an object; return errors and warnings. old is what it replaces, wrong the errors that are known already."""
        found = self._shape_errors(new, old, subresource)
        found += _embedded(new, self.raw, "")
        found += self._scale_errors(new, subresource)
        if old is None or not list(value_validation.duplicates(old, self.raw)):
            found += value_validation.duplicates(new, self.raw)
        return self._judge(new, old, found, wrong)

    def _judge(
        self, new: Object, old: Object | None, found: list[FieldError], wrong: Sequence[FieldError]
    ) -> tuple[list[FieldError], list[str]]:
        if self.rules is None:
            return found, []
        if any(e.reason in BLOCKING for e in (*wrong, *found)):
            return [*found, FieldError("FieldValueInvalid", "<nil>", f"Invalid value: null: {UNCHECKED}")], []
        from .cel_rules import Outcome

        outcome, begun = Outcome(), time.perf_counter()
        self.rules.run(new, value_validation.ABSENT if old is None else old, "", outcome)
        evaluations.observe(time.perf_counter() - begun)
        return found + outcome.errors, outcome.warnings

    def _shape_errors(self, new: Object, old: Object | None, subresource: str) -> list[FieldError]:
        if subresource != "status":
            return value_validation.validate(new, self.raw, "", value_validation.ABSENT if old is None else old)
        schema = (self.raw.get("properties") or {}).get("status")
        if schema is None or "status" not in new:
            return []
        found = value_validation.validate(new["status"], schema, "", (old or {}).get("status", value_validation.ABSENT))
        return [e if e.field == "<nil>" else replace(e, field=f"status.{e.field}" if e.field else "status") for e in found]

    def _scale_errors(self, obj: Object, subresource: str) -> list[FieldError]:
        """Validate the numbers that the scale shows: those of the spec, or with its status those of the status."""
        if self.scale is None:
            return []
        path = self.scale["statusReplicasPath" if subresource == "status" else "specReplicasPath"]
        found = printer_columns.path(path)(obj)
        if not found:
            return []
        replicas = found[0]
        if not isinstance(replicas, int) or isinstance(replicas, bool):
            kind = {str: "string", float: "float64", bool: "bool"}.get(type(replicas), "object")
            text = f"{path} accessor error: {value_validation.plain(replicas)} is of the type {kind}, expected int64"
            return [invalid(path, 0, text)]
        if replicas < 0:
            return [invalid(path, replicas, "should be a non-negative integer")]
        if replicas > MAX_REPLICAS:
            return [invalid(path, replicas, f"should be less than or equal to {MAX_REPLICAS}")]
        return []


def _embedded(value: Any, schema: Any, path: str) -> Iterator[FieldError]:
    """Validate embedded resources: they need apiVersion, kind and metadata, too."""
    if not isinstance(schema, dict):
        return
    if schema.get("x-kubernetes-embedded-resource") and isinstance(value, dict):
        for field in ("apiVersion", "kind"):
            if not value.get(field):
                yield FieldError("FieldValueRequired", f"{path}.{field}", "Required value")
    if isinstance(value, dict):
        fields, others = schema.get("properties") or {}, schema.get("additionalProperties")
        for name, child in value.items():
            yield from _embedded(child, fields.get(name, others), f"{path}.{name}" if path else name)
    elif isinstance(value, list):
        for index, item in enumerate(value):
            yield from _embedded(item, schema.get("items"), f"{path}[{index}]")


def _deprecation(crd: Object, version: Object) -> str:
    if not version.get("deprecated"):
        return ""
    if version.get("deprecationWarning"):
        return str(version["deprecationWarning"])
    group, kind = crd["spec"]["group"], crd["spec"]["names"]["kind"]
    current = [v["name"] for v in crd["spec"]["versions"] if v.get("served") and not v.get("deprecated")]
    newest = sorted_versions([version["name"], *current])[0]
    instead = f"; use {group}/{newest} {kind}" if newest != version["name"] else ""
    return f"{group}/{version['name']} {kind} is deprecated{instead}"
