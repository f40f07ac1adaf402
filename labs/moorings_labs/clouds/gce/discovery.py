"""Google's discovery document of the Compute Engine API, from the wheel google-api-python-client: methods by path, and schemas."""

from __future__ import annotations

import functools
import importlib.util
from dataclasses import dataclass
from pathlib import Path

import orjson

from .errors import GceError

PARAMETER = "{}"


@dataclass(frozen=True)
class Method:
    """One method. id: "firewalls.insert"; collection: as in paths, so that regional and global ones share it; length: how many segments
    after the project name the resource or its collection; parameters, request and response: as in the document."""

    id: str
    collection: str
    length: int
    parameters: dict
    request: str
    response: str
    names: tuple[str, ...]

    @property
    def verb(self):
        return self.id.rpartition(".")[2]


class Api:
    """The whole document."""

    def __init__(self, document):
        self.schemas = document["schemas"]
        self.parameters = document["parameters"]
        self.kinds = {}
        """The name of the schema of a collection's resources"""
        self.scopes = {}
        """Where a collection can be: any of "global", "regions" and "zones\""""
        self._tree = {}
        for name, resource in document["resources"].items():
            for verb, method in resource.get("methods", {}).items():
                self._add(f"{name}.{verb}", method)

    def _add(self, method_id, source):
        segments = source["flatPath"].split("/")
        collection, length = shape(method_id, segments[2:])
        references = [source.get(part, {}).get("$ref", "") for part in ("request", "response")]
        names = tuple(segment[1:-1] for segment in segments if segment.startswith("{"))
        method = Method(method_id, collection, length, source.get("parameters", {}), *references, names)
        node = self._tree
        for segment in segments:
            node = node.setdefault(PARAMETER if segment.startswith("{") else segment, {})
        node[f" {source['httpMethod']}"] = method
        if method.verb == "get":
            self.kinds.setdefault(collection, method.response)
        if method.verb == "list" and len(segments) > 3:
            self.scopes.setdefault(collection, set()).add(segments[2])

    def find(self, http_method, segments):
        """Return the method of a path and the path's parameters. Raises GceError with 400, since clients take 404 for "is gone"."""
        found = search(self._tree, f" {http_method}", segments)
        if found is None:
            raise GceError(400, "badRequest", f"The API has no method {http_method} {'/'.join(segments)}")
        method, values = found
        return method, dict(zip(method.names, values, strict=True))

    def properties(self, collection):
        """Return the schemas of the fields of a collection's resources."""
        return self.schemas[self.kinds[collection]]["properties"]

    @functools.cache  # noqa: B019  one instance lives as long as the process
    def output_only(self, collection):
        """Return the fields that only the server writes: those flagged so, and those whose description says it."""
        fields = self.properties(collection).items()
        return {name for name, field in fields if field.get("readOnly") or "[Output Only]" in field.get("description", "")[:60]}


def shape(method_id, segments):
    """Return the collection of a path and the number of segments up to the resource or collection itself."""
    if method_id.startswith("projects."):
        return "projects", 0
    scope = 2 if len(segments) > 2 and segments[1] in ("{zone}", "{region}") else int(segments[:1] in (["global"], ["aggregated"]))
    rest = segments[scope:] or [""]
    return rest[0], scope + 1 + int(len(rest) > 1 and rest[1].startswith("{"))


def search(node, leaf, segments, values=()):
    """Find a path in the tree; a literal segment goes before a parameter."""
    if not segments:
        return (node[leaf], values) if leaf in node else None
    head, *tail = segments
    found = search(node[head], leaf, tail, values) if head in node else None
    return found or (search(node[PARAMETER], leaf, tail, (*values, head)) if PARAMETER in node else None)


@functools.cache
def load():
    """Read the document, once for a process: it has 5 MB."""
    origin = importlib.util.find_spec("googleapiclient").origin
    return Api(orjson.loads((Path(origin).parent / "discovery_cache/documents/compute.v1.json").read_bytes()))
