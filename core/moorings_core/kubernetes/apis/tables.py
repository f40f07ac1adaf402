"""Tables: objects as `kubectl get` shows them, with upstream's column names and cell texts.

Each kind's columns are in its Strategy. Pure: `now` is an argument. Source: meta.k8s.io/v1 Table; upstream's printers.
"""

import datetime
from collections.abc import Sequence
from typing import Literal

from moorings_core.base.component_helpers.annotations import TEMPLATE_GENERATION
from moorings_core.base.scheme import conversion
from moorings_core.base.scheme.custom_resources import served_kinds
from moorings_core.base.scheme.printer_column import Column
from moorings_core.ports.objects import Object, Resource

from .registry import strategy_of

Include = Literal["None", "Metadata", "Object"]


def table(
    resource: Resource,
    objects: Sequence[Object],
    *,
    metadata: Object,
    include: Include = "Metadata",
    now: datetime.datetime | None = None,
    version: str = "v1",
) -> Object:
    """Return a Table of objects; metadata is the list's, version that of meta.k8s.io. Columns with a priority above 0 are for `-o wide`."""
    return {
        "kind": "Table",
        "apiVersion": f"meta.k8s.io/{version}",
        "metadata": metadata,
        "columnDefinitions": [c.definition() for c in columns_of(resource)],
        "rows": rows(resource, objects, include=include, now=now, version=version),
    }


def rows(
    resource: Resource,
    objects: Sequence[Object],
    *,
    include: Include = "Metadata",
    now: datetime.datetime | None = None,
    version: str = "v1",
) -> list[Object]:
    """Return the rows of a Table."""
    moment = now or datetime.datetime.now(datetime.UTC)
    columns = columns_of(resource)
    pairs = [(obj, conversion.to_storage_version(obj)) for obj in objects]
    return [{"cells": [c.cell(kept, moment) for c in columns], **_row_object(obj, include, version)} for obj, kept in pairs]


def columns_of(resource: Resource) -> Sequence[Column]:
    """Return the columns of a kind."""
    custom = served_kinds.of(resource)
    if custom is not None:
        return custom.columns
    return strategy_of(resource).columns


def _row_object(obj: Object, include: Include, version: str) -> Object:
    if include == "None":
        return {"object": None}
    if include == "Object":
        return {"object": obj}
    return {"object": metadata_only(obj, version)}


def metadata_only(obj: Object, version: str = "v1") -> Object:
    """Return the metadata of an object as an object of its own, without annotations that stand for fields of another version."""
    metadata = conversion.to_storage_version(obj)["metadata"]
    if TEMPLATE_GENERATION in (metadata.get("annotations") or {}):
        annotations = {k: v for k, v in metadata["annotations"].items() if k != TEMPLATE_GENERATION}
        metadata = {k: v for k, v in metadata.items() if k != "annotations"} | ({"annotations": annotations} if annotations else {})
    return {"kind": "PartialObjectMetadata", "apiVersion": f"meta.k8s.io/{version}", "metadata": metadata}
