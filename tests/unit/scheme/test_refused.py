"""Objects with one thing wrong are refused with the causes that upstream gives, in its words and order: refused/*.yaml."""

from __future__ import annotations

import copy
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from moorings_core.base.scheme import omitempty
from moorings_core.base.scheme.schema import prune
from moorings_core.kubernetes.apis import rest
from moorings_core.kubernetes.apis.validation import validate_create

from .objects import REGISTRY, changed

FOLDER = Path(__file__).with_name("refused")
LONG = "x" * 300


def rows() -> Iterator[Any]:
    """Every row of every file, with the body that it changes; unordered: upstream has no order there, as it walks a Go map."""
    for file in sorted(FOLDER.glob("*.yaml")):
        for part in yaml.load_all(file.read_text(), yaml.CSafeLoader):
            for row in part["refused"]:
                told = f"without {row['without']}" if "without" in row else str(row["put"])
                yield pytest.param(part, row, id=f"{part['resource']}: {told}"[:150])


def long(value: Any) -> Any:
    """The value with its long texts written out."""
    if isinstance(value, str):
        return value.replace("LONG", LONG)
    if isinstance(value, list):
        return [long(item) for item in value]
    return {key: long(item) for key, item in value.items()} if isinstance(value, dict) else value


@pytest.mark.parametrize(("part", "row"), list(rows()))
def test_an_invalid_object_has_upstreams_errors(part, row):
    plural, _, group = part["resource"].partition(".")
    kind = REGISTRY.lookup(group, part["version"], plural)
    assert kind is not None and kind.schema is not None
    changes = {row["without"]: ...} if "without" in row else long(row["put"])
    obj = copy.deepcopy(prune(changed(part["body"], changes), kind.schema))
    obj |= {"apiVersion": kind.resource.api_version, "kind": kind.resource.kind}
    obj["metadata"] |= {"uid": "u"} | ({"namespace": "default"} if kind.resource.namespaced else {})
    rest.set_defaults(kind.resource, obj)
    rest.prepare_create(kind.resource, obj)
    omitempty.fill_empty_fields(obj, kind.schema)
    found = list(dict.fromkeys(str(error) for error in validate_create(kind.resource, obj)))
    order = sorted if row.get("unordered") else list
    assert order(found) == order(long(row["causes"]))
