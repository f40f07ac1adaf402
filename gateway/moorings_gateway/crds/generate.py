"""Write facts.json from config/crd of the Go module sigs.k8s.io/gateway-api; definitions.py describes the format."""

from __future__ import annotations

import json
import sys
from collections import Counter
from collections.abc import Callable
from pathlib import Path

import yaml

from moorings_core.base.scheme.generate.__main__ import module
from moorings_core.ports.objects import Object
from moorings_gateway.resources import GROUP

from .definitions import FACTS, REFERENCE

MODULE = "sigs.k8s.io/gateway-api"
VERSION = "v1.6.3"
WORTH_SHARING = 40
"""Characters of a schema's JSON; a reference takes about twelve"""

Change = Callable[[Object], Object]


def facts(*folders: Path) -> Object:
    """Return the facts of the CRDs in some folders' YAML files."""
    plain = [_with_schemas(definition, _without_descriptions) for folder in folders for definition in _read(folder)]
    sharing = _Sharing()
    for definition in plain:
        _with_schemas(definition, sharing.count)
    return {"definitions": [_with_schemas(definition, sharing.share) for definition in plain], "shared": sharing.shared}


def _read(folder: Path) -> list[Object]:
    documents = (document for file in sorted(folder.glob(f"{GROUP}_*.yaml")) for document in yaml.safe_load_all(file.read_text()))
    found = (document for document in documents if document and document["kind"] == "CustomResourceDefinition")
    return [{key: value for key, value in definition.items() if key != "status"} for definition in found]


def _with_schemas(definition: Object, change: Change) -> Object:
    """Return a CRD with the schema of each version changed."""
    spec = definition["spec"]
    versions = [version | {"schema": {"openAPIV3Schema": change(version["schema"]["openAPIV3Schema"])}} for version in spec["versions"]]
    return definition | {"spec": spec | {"versions": versions}}


def _with_children(schema: Object, change: Change) -> Object:
    """Return a schema with those directly in it changed. A property or a default may be named `description`, too, so keys don't tell."""
    changed = dict(schema)
    if "properties" in schema:
        changed["properties"] = {name: change(child) for name, child in schema["properties"].items()}
    changed |= {key: change(schema[key]) for key in ("items", "additionalProperties", "not") if isinstance(schema.get(key), dict)}
    return changed | {key: [change(child) for child in schema[key]] for key in ("allOf", "anyOf", "oneOf") if key in schema}


def _without_descriptions(schema: Object) -> Object:
    return {key: value for key, value in _with_children(schema, _without_descriptions).items() if key != "description"}


class _Sharing:
    """Counts all schemas first, then replaces the repeated ones by references."""

    def __init__(self) -> None:
        self.shared: list[Object] = []
        self._counts: Counter[str] = Counter()
        self._indexes: dict[str, int] = {}

    def count(self, schema: Object) -> Object:
        text = _compact(schema)
        self._counts[text] += 1
        return _with_children(schema, self.count) if self._counts[text] == 1 else schema

    def share(self, schema: Object) -> Object:
        text = _compact(schema)
        if self._counts[text] == 1 or len(text) < WORTH_SHARING:
            return _with_children(schema, self.share)
        if text not in self._indexes:
            self.shared.append(_with_children(schema, self.share))
            self._indexes[text] = len(self.shared) - 1
        return {REFERENCE: self._indexes[text]}


def _compact(value: Object) -> str:
    return json.dumps(value, sort_keys=True, separators=(",", ":"))


def main() -> None:
    """Write facts.json."""
    made = facts(*(module(MODULE, VERSION) / "config/crd" / channel for channel in ("standard", "experimental")))
    FACTS.write_text(_compact(made) + "\n")
    sys.stdout.write(f"{FACTS}: {FACTS.stat().st_size} bytes, {len(made['definitions'])} definitions\n")


if __name__ == "__main__":
    main()
