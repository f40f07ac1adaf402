"""Keeps a user's text as it was typed: `012345`, `1.10` and `no` get quotes wherever the cluster file expects text.

That happens once, as input enters. Every later reader and rewrite then sees text. A file that a
cluster already runs with must not pass through here: its values would change. `value_checks` reports those.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import yaml

from moorings_core.ports.shapes import Shape, Text

from . import parameter_types, parameters, shape_checks, value_checks
from .backends import installed
from .cluster_file import FIELDS
from .errors import ConfigError
from .passwords import FIELD as PASSWORD
from .shape_checks import Place, needs_quotes
from .yaml_nodes import STRING, TAG
from .yaml_reader import Cursor, Schema, compose_document, parse_document, schema_of


def as_typed(document: str, source: str) -> str:
    """Return a cluster file with its text in quotes. Lines and comments stay. Raises ConfigError where it is not valid YAML."""
    root = compose_document(document, source)
    if root is None:
        return document
    try:
        places = [*_text_fields(root, schema_of(FIELDS)), *_passwords(root)]
        for parameter, shape in shape_checks.declared_parameters(root):
            places += shape_checks.places(parameter, shape)
    except ConfigError:  # validation reports it
        return document
    return _with_quotes(document, _unquoted(places))


def parameter_value(path: Sequence[str], written: str) -> Any:
    """Return the value of `--parameter A.B=VALUE`. Raises ConfigError.

    The backend may not be known yet, so text is what all backends with such a parameter declare as text.
    """
    source = ".".join(path)
    value = compose_document(written, source)
    if value is None:
        return written  # it begins with #, and is not meant as a comment
    node = value.node
    for name in reversed(path[1:]):
        node = yaml.MappingNode(f"{TAG}map", [(yaml.ScalarNode(STRING, name), node)])
    readings = [_unquoted(shape_checks.places(Cursor(node, "", source), shape)) for shape in _shapes_named(path[0])]
    text = set.intersection(*readings) if readings else set()
    quoted = parse_document(_with_quotes(written, text | _unquoted(_passwords(value))), source)
    assert quoted is not None
    value_checks.require_plain_numbers(Cursor(quoted.node, source, source))
    return quoted.value()


def _shapes_named(name: str) -> Iterator[Shape]:
    for port in parameters.SECTIONS.values():
        for backend in installed(port):
            if shape := parameters.shapes(port, backend).get(name):
                yield shape


def _text_fields(cursor: Cursor, schema: Schema) -> Iterator[Place]:
    if isinstance(cursor.node, yaml.MappingNode):
        for name, child in cursor.fields().items():
            if inner := schema.get("properties", {}).get(name, schema.get("additionalProperties")):
                yield from _text_fields(child, inner)
    elif isinstance(cursor.node, yaml.SequenceNode):
        for item in cursor.items():
            yield from _text_fields(item, schema.get("items", {}))
    elif schema.get("type") == "string":
        yield cursor, Text()


def _passwords(root: Cursor) -> Iterator[Place]:
    """A password is text even if its backend declares nothing."""
    return ((leaf, parameter_types.TEXT) for leaf in root.leaves() if leaf.path.rpartition(".")[2] == PASSWORD)


def _unquoted(places: Iterable[Place]) -> set[yaml.Node]:
    return {cursor.node for cursor, shape in places if needs_quotes(cursor, shape) and not cursor.is_quoted()}


def _with_quotes(document: str, nodes: Iterable[yaml.Node]) -> str:
    parts = []
    position = 0
    for node in sorted(nodes, key=lambda node: node.end_mark.index):
        end = node.end_mark.index
        start = end - len(node.value)  # the node itself starts at its anchor
        has_tag = "!" in document[node.start_mark.index : start]
        if not has_tag and document[start:end] == node.value:
            parts += [document[position:start], f'"{node.value}"']
            position = end
    return "".join([*parts, document[position:]])
