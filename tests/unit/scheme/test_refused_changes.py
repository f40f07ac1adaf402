"""Changes of what is stored are refused with the causes that upstream gives: changes/*.yaml."""

from __future__ import annotations

import copy
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from moorings_core.base.scheme import omitempty
from moorings_core.base.scheme.kinds import Kind
from moorings_core.base.scheme.schema import prune
from moorings_core.kubernetes.apis import rest
from moorings_core.kubernetes.apis.apps.statefulset import claim_go_structs
from moorings_core.kubernetes.apis.validation import validate_status, validate_update
from moorings_core.ports.objects import Object, Resource

from .objects import REGISTRY, changed

FOLDER = Path(__file__).with_name("changes")


def rows() -> Iterator[Any]:
    """Every row of every file, with the object that it changes."""
    for file in sorted(FOLDER.glob("*.yaml")):
        for part in yaml.load_all(file.read_text(), yaml.CSafeLoader):
            for row in part["changes"]:
                told = f"without {row['without']}" if "without" in row else str(row["put"])
                yield pytest.param(part, row, id=f"{part['resource']}{'/status' if 'of' in row else ''}: {told}"[:150])


def clean(kind: Kind, body: Object) -> Object:
    """A body as it is understood, with its defaults."""
    assert kind.schema is not None
    obj: Object = copy.deepcopy(prune(copy.deepcopy(body), kind.schema))
    obj["metadata"] |= {"uid": "u"} | ({"namespace": "default"} if kind.resource.namespaced else {})
    rest.set_defaults(kind.resource, obj)
    return obj


def stored(kind: Kind, body: Object) -> Object:
    """A body as it is stored at its creation."""
    obj = clean(kind, body)
    rest.prepare_create(kind.resource, obj)
    omitempty.fill_empty_fields(obj, kind.schema)
    return obj


def refusals(resource: Resource, new: Object, old: Object, subresource: str) -> list[str]:
    """What is wrong with a change, each told once."""
    rule = validate_status if subresource == "status" else validate_update
    return list(dict.fromkeys(str(error) for error in rule(resource, new, old)))


@pytest.mark.parametrize(("part", "row"), list(rows()))
def test_an_invalid_update_has_upstreams_errors(part, row):
    plural, _, group = part["resource"].partition(".")
    kind = REGISTRY.lookup(group, part["version"], plural)
    assert kind is not None
    old, subresource = stored(kind, part["body"]), row.get("of", "")
    new = clean(kind, changed(part["body"], {row["without"]: ...} if "without" in row else row["put"]))
    omitempty.fill_empty_fields(new, kind.schema)
    rest.prepare_update(kind.resource, new, old, subresource)
    assert refusals(kind.resource, new, old, subresource) == row["causes"]


def test_changed_claim_templates_are_printed_as_upstreams_structures():
    claim = {"metadata": {"name": "data"}, "spec": {"resources": {"requests": {"storage": "1Gi"}}}}
    claim["status"] = {"conditions": [{"type": "Resizing", "status": "True"}]}
    (shown,) = claim_go_structs.shown([claim]) or ()
    assert list(shown) == ["name", "Spec", "Status"]
    assert shown["Spec"] == {
        "AccessModes": None,
        "Selector": None,
        "Resources": {"Limits": None, "Requests": {"storage": "1Gi"}},
        "VolumeName": "",
        "StorageClassName": None,
        "VolumeMode": None,
        "DataSource": None,
        "DataSourceRef": None,
        "VolumeAttributesClassName": None,
    }
    times = {"LastProbeTime": None, "LastTransitionTime": None, "Reason": "", "Message": ""}
    assert shown["Status"]["Conditions"] == [{"Type": "Resizing", "Status": "True", **times}]
    assert claim_go_structs.shown(None) is None
