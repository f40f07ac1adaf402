"""Google's discovery document of the Compute Engine API, from the wheel google-api-python-client: methods by path, and schemas."""

from __future__ import annotations

import functools
import importlib.util
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

import orjson

from .documents import Json
from .errors import GceError

PARAMETER = "{}"


@dataclass(frozen=True)
class Method:
    """One method. id: "firewalls.insert"; collection: as in paths, so that regional and global ones share it; length: how many segments
    after the project name the resource or its collection; parameters, request and response: as in the document."""

    id: str
    collection: str
    length: int
    parameters: Json
    request: str
    response: str
    names: tuple[str, ...]
    scopes: tuple[str, ...]

    @property
    def verb(self) -> str:
        return self.id.rpartition(".")[2]


class Api:
    """The whole document."""

    def __init__(self, document: Json) -> None:
        self.schemas = document["schemas"]
        self.parameters = document["parameters"]
        self.kinds: dict[str, str] = {}
        """The name of the schema of a collection's resources"""
        self.scopes: dict[str, set[str]] = {}
        """Where a collection can be: any of "global", "regions" and "zones\""""
        self._tree: Json = {}
        for name, resource in document["resources"].items():
            for verb, method in resource.get("methods", {}).items():
                self._add(f"{name}.{verb}", method)

    def _add(self, method_id: str, source: Json) -> None:
        segments = source["flatPath"].split("/")
        collection, length = shape(method_id, segments[2:])
        names = tuple(segment[1:-1] for segment in segments if segment.startswith("{"))
        method = Method(method_id, collection, length, source.get("parameters", {}), *_schema_names(source), names, tuple(source["scopes"]))
        node = self._tree
        for segment in segments:
            node = node.setdefault(PARAMETER if segment.startswith("{") else segment, {})
        node[f" {source['httpMethod']}"] = method
        if method.verb == "get":
            self.kinds.setdefault(collection, method.response)
        if method.verb == "list" and len(segments) > 3:
            self.scopes.setdefault(collection, set()).add(segments[2])

    def find(self, http_method: str, segments: Sequence[str]) -> tuple[Method, dict[str, str]]:
        """Return the method of a path and the path's parameters. Raises GceError with 400, since clients take 404 for "is gone"."""
        found = search(self._tree, f" {http_method}", segments)
        if found is None:
            raise GceError(400, "badRequest", f"The API has no method {http_method} {'/'.join(segments)}")
        method, values = found
        return method, dict(zip(method.names, values, strict=True))

    def properties(self, collection: str) -> Json:
        """Return the schemas of the fields of a collection's resources."""
        properties: Json = self.schemas[self.kinds[collection]]["properties"]
        return properties

    @functools.cache  # noqa: B019  one instance lives as long as the process
    def output_only(self, collection: str) -> set[str]:
        """Return the fields that only the server writes: those flagged so, and those whose description says it."""
        fields = self.properties(collection).items()
        return {name for name, field in fields if field.get("readOnly") or "[Output Only]" in field.get("description", "")[:60]}


def shape(method_id: str, segments: Sequence[str]) -> tuple[str, int]:
    """Return the collection of a path and the number of segments up to the resource or collection itself."""
    if method_id.startswith("projects."):
        return "projects", 0
    scope = 2 if len(segments) > 2 and segments[1] in ("{zone}", "{region}") else int(segments[:1] in (["global"], ["aggregated"]))
    rest = segments[scope:] or [""]
    return rest[0], scope + 1 + int(len(rest) > 1 and rest[1].startswith("{"))


def search(node: Json, leaf: str, segments: Sequence[str], values: tuple[str, ...] = ()) -> tuple[Method, tuple[str, ...]] | None:
    """Find a path in the tree; a literal segment goes before a parameter."""
    if not segments:
        return (node[leaf], values) if leaf in node else None
    head, *tail = segments
    found = search(node[head], leaf, tail, values) if head in node else None
    return found or (search(node[PARAMETER], leaf, tail, (*values, head)) if PARAMETER in node else None)


@functools.cache
def load() -> Api:
    """Read the document, once for a process: it has 5 MB."""
    return Api(_document("compute"))


@functools.cache
def load_method(api: str, method_id: str) -> tuple[Method, Json, Json]:
    """Return a method of another API, as ("iam", "projects.roles.get"), with the document's schemas and common parameters."""
    document = source = _document(api)
    *resources, verb = method_id.split(".")
    for name in resources:
        source = source["resources"][name]
    source = source["methods"][verb]
    query = {name: parameter for name, parameter in source.get("parameters", {}).items() if parameter["location"] == "query"}
    method = Method(method_id, resources[-1], 0, query, *_schema_names(source), (), tuple(source["scopes"]))
    return method, document["schemas"], document["parameters"]


def _schema_names(method: Json) -> tuple[str, str]:
    return method.get("request", {}).get("$ref", ""), method.get("response", {}).get("$ref", "")


@functools.cache
def _document(api: str) -> Json:
    package = importlib.util.find_spec("googleapiclient")
    if package is None or package.origin is None:
        raise ModuleNotFoundError("the double of Compute Engine needs google-api-python-client", name="googleapiclient")
    document: Json = orjson.loads((Path(package.origin).parent / f"discovery_cache/documents/{api}.v1.json").read_bytes())
    return document
