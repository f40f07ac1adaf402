"""Walks the parameters in a cluster file along their declared shapes, and says which values do not fit."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

import yaml

from moorings_core.base.values.sizes import parse_bytes
from moorings_core.ports.shapes import Anything, Either, Flag, ListOf, Number, Record, Shape, Size, Text, Whole, Words

from . import parameter_types, parameters, yaml_nodes
from .errors import ConfigError
from .passwords import FIELD as PASSWORD
from .shape_descriptions import in_words
from .yaml_reader import Cursor, suggest

Place = tuple[Cursor, Shape]


def declared_parameters(root: Cursor) -> Iterator[Place]:
    """Yield each parameter of a cluster file that its backend declares. Raises ConfigError."""
    for section, port, backend in _sections(root):
        given = section.fields().get("parameters")
        if given is not None and isinstance(given.node, yaml.MappingNode):
            shapes = parameters.shapes(port, backend)
            yield from ((value, shapes[name]) for name, value in given.fields().items() if name in shapes)


def places(cursor: Cursor, shape: Shape) -> Iterator[Place]:
    """Yield a value and all that it contains, each with its shape. Names that the user chooses are text. Raises ConfigError."""
    shape = _chosen(cursor, shape)
    yield cursor, shape
    if isinstance(shape, ListOf) and isinstance(cursor.node, yaml.SequenceNode):
        for item in cursor.items():
            yield from places(item, shape.item)
    if isinstance(shape, Record) and isinstance(cursor.node, yaml.MappingNode):
        known = {field.name: field.shape for field in shape.fields}
        for name, child in cursor.fields().items():
            if inner := known.get(name, shape.others):
                yield from places(child, inner)
        for key, _ in cursor.node.value if shape.others else ():
            if key.tag != yaml_nodes.MERGE:
                yield replace(cursor, node=key), parameter_types.TEXT


def needs_quotes(cursor: Cursor, shape: Shape) -> bool:
    """Whether text is expected, and would not arrive as it was typed."""
    node = cursor.node
    if not isinstance(shape, Text) or not isinstance(node, yaml.ScalarNode) or node.tag == yaml_nodes.STRING or cursor.is_empty():
        return False
    try:
        value = yaml_nodes.construct(node)
    except ValueError:
        return True
    return type(value) not in shape.converts or str(value).lower() != node.value


def errors(parameter: Cursor, declared: Shape) -> Iterator[ConfigError]:
    """Yield what does not fit in a parameter. Raises ConfigError.

    Messages do not depend on a value's spelling, which a swap changes: it must be able to tell the errors that it adds.
    """
    if _is_unset(parameter, declared):
        return
    for cursor, shape in places(parameter, declared):
        if isinstance(shape, Record) and isinstance(cursor.node, yaml.MappingNode):
            yield from _field_errors(cursor, shape)
        elif wrong := _mismatch(cursor, shape):
            yield cursor.fail(wrong)


def size_problem(cursor: Cursor) -> str:
    """Return why a value is no size in bytes, or ""."""
    try:
        parse_bytes(str(cursor.value()))
    except ValueError as error:
        return str(error)
    return ""


def _sections(root: Cursor) -> Iterator[tuple[Cursor, str, str]]:
    """Yield the sections with their port and backend. The file need not be valid."""
    cloud = ""
    for path, port in parameters.SECTIONS.items():
        section = root.at(path)
        if section.path != path:
            continue
        for entry in section.items() if isinstance(section.node, yaml.SequenceNode) else [section]:
            if not isinstance(entry.node, yaml.MappingNode):
                continue
            named = entry.fields().get("backend")
            backend = str(named.value()) if named else parameters.default_backend(path)
            yield entry, port, backend
            if port == "cloud":
                cloud = backend
    machines = root.at("machines")
    if machines.path and isinstance(machines.node, yaml.MappingNode):
        yield machines, "provisioner", cloud


def _is_unset(parameter: Cursor, shape: Shape) -> bool:
    value = parameter.value()
    return value in (None, "") or (isinstance(shape, Record) and not value)


def _node_type(shape: Shape) -> type[yaml.Node]:
    if isinstance(shape, Record):
        return yaml.MappingNode
    return yaml.SequenceNode if isinstance(shape, ListOf) else yaml.ScalarNode


def _chosen(cursor: Cursor, shape: Shape) -> Shape:
    """Return the only choice that is a list, a mapping or neither, as the value is."""
    choices = shape.choices if isinstance(shape, Either) else ()
    fitting = [choice for choice in choices if isinstance(cursor.node, _node_type(choice))]
    return fitting[0] if len(fitting) == 1 else shape


def _field_errors(cursor: Cursor, shape: Record) -> Iterator[ConfigError]:
    given = cursor.fields()
    known = [field.name for field in shape.fields]
    for name, child in given.items():
        if name in known or shape.others:
            continue
        if PASSWORD in known and child.is_empty():  # the name may be a part of the password
            yield cursor.fail("a field has no value: put a space after each colon, and quotes around text with a comma")
        else:
            yield child.fail(f"no such field; {suggest(name, known)}")
    for field in shape.fields:
        if field.required and field.name not in given:
            yield cursor.fail(f"the field {field.name} is missing")


def _mismatch(cursor: Cursor, shape: Shape) -> str:
    expected = f"expected {in_words(shape)}"
    if isinstance(shape, Anything):
        return ""
    if isinstance(shape, Either):
        return expected if all(_mismatch(cursor, choice) for choice in shape.choices) else ""
    if cursor.node.tag == f"{yaml_nodes.TAG}null":
        return "" if isinstance(shape, ListOf | Record) else f"{expected}, got nothing: write a value, or remove the field"
    if not isinstance(cursor.node, _node_type(shape)):
        return expected
    if isinstance(shape, ListOf | Record):
        return ""
    value = cursor.value()
    match shape:
        case Text():
            return "YAML does not read this as the text that was typed: write it in quotes" if needs_quotes(cursor, shape) else ""
        case Flag():
            return parameter_types.word_flag(value) if shape.reads_text else parameter_types.flag(value)
        case Whole():
            is_short = len(str(value)) <= yaml_nodes.MAX_NUMBER_LENGTH
            return parameter_types.whole(shape.low, shape.high)(value) if is_short else expected
        case Number():
            return "" if type(value) in (int, float) and value >= 0 else f"expected a number of at least 0, got {value!r}"
        case Size():
            return size_problem(cursor)
        case Words():
            return parameter_types.one_of(*shape.allowed)(value)
