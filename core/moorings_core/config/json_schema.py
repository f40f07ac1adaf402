"""JSON Schema of the cluster file, for editors: the fields that the reader accepts, and the parameters that installed backends declare.

Source: JSON Schema 2020-12.
"""

from typing import Any

from .backends import installed
from .cluster_file import FIELDS
from .parameters import SECTIONS as SECTIONS
from .parameters import declarations, default_backend, shapes
from .shape_descriptions import json_schema
from .yaml_reader import Schema, schema_of


def schema() -> dict[str, Any]:
    """Return the schema as a JSON tree of its own."""
    about = {"$schema": "https://json-schema.org/draft/2020-12/schema", "title": "moorings cluster file (moorings/v1)"}
    made: dict[str, Any] = about | _copy(schema_of(FIELDS))
    for path, port in SECTIONS.items():
        section = made
        for field in path.split("."):
            section = section["properties"][field]
        fields = section.get("items", section)["properties"]
        fields["backend"] = {"type": "string", "examples": sorted(installed(port))}
        if "parameters" in fields:
            fields["parameters"]["properties"] = _parameters(port)
            if rules := [_types(path, port, backend) for backend in sorted(installed(port))]:
                section.get("items", section)["allOf"] = rules
    made["properties"]["machines"]["properties"]["parameters"]["properties"] = _parameters("provisioner")
    return made


def _types(path: str, port: str, backend: str) -> Schema:
    """Return the rule for the parameters of a section that chooses this backend. An empty parameter is not set."""
    types = {name: {"anyOf": [json_schema(shape), {"type": "null"}]} for name, shape in shapes(port, backend).items()}
    return {
        "if": {"properties": {"backend": {"const": backend}}, "required": [] if backend == default_backend(path) else ["backend"]},
        "then": {"properties": {"parameters": {"properties": types}}},
    }


def _parameters(port: str) -> Schema:
    """Return what the backends of a port take, with what it means; which backend takes it stands before that."""
    found: dict[str, dict[str, list[str]]] = {}
    for name, own in declarations(port).items():
        for each in own.parameters if own else ():
            words = f"{each.meaning} ({each.type}{f'; default: {each.default}' if each.default else ''})"
            found.setdefault(each.name, {}).setdefault(words, []).append(name)
    return {
        name: {"description": "; ".join(f"{', '.join(backends)}: {words}" for words, backends in meanings.items())}
        for name, meanings in found.items()
    }


def _copy(tree: Any) -> Any:
    if isinstance(tree, dict):
        return {key: _copy(value) for key, value in tree.items()}
    return [_copy(value) for value in tree] if isinstance(tree, list) else tree
