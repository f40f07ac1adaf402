"""Shapes in words, as rows of a reference table, and as JSON Schema 2020-12."""

from collections.abc import Iterator
from typing import Any

from moorings_core.ports.parameters import Declaration, Parameter
from moorings_core.ports.shapes import Anything, Either, Flag, ListOf, Number, Record, Shape, Size, Text, Whole, Words

from .parameter_types import shape_of

WORDS = {Text: "text", Flag: "true or false", Number: "number", Size: "amount such as 2Gi", Anything: "any value", Record: "mapping"}


def in_words(shape: Shape) -> str:
    """Return what a shape accepts."""
    match shape:
        case Whole():
            return f"{shape.low} to {shape.high}"
        case Words():
            return " or ".join(filter(None, shape.allowed))
        case ListOf():
            return "list of mappings" if isinstance(shape.item, Record) else f"list of {in_words(shape.item)}"
        case Either():
            return ", or ".join(map(in_words, shape.choices))
    return WORDS[type(shape)]


def with_nested(declaration: Declaration) -> Iterator[Parameter]:
    """Yield each parameter, and after it those of its fields that have a meaning, under names such as bgp.peers[].asn."""
    for parameter in declaration.parameters:
        yield parameter
        yield from _nested(parameter.name, shape_of(parameter))


def json_schema(shape: Shape) -> dict[str, Any]:
    """Return the schema for editors, which see a number in text such as 1.10."""
    match shape:
        case Text():
            return {"type": ["string", "number", "boolean"]}
        case Flag():
            return {"enum": [True, False, "true", *(["false"] if shape.reads_text else [0, 1])]}
        case Whole():
            return {"type": ["integer", "string"], "minimum": shape.low, "maximum": shape.high, "pattern": "^[0-9]+$"}
        case Number():
            return {"type": "number", "minimum": 0}
        case Size():
            return {"type": ["number", "string"], "minimum": 0, "pattern": "^[+]?[0-9.]+([eE][+]?[0-9]+|[kMGTPE]|[KMGTPE]i)?$"}
        case Words():
            return {"enum": list(shape.allowed)}
        case ListOf():
            return {"type": ["array", "null"], "items": json_schema(shape.item)}
        case Either():
            return {"anyOf": list(map(json_schema, shape.choices))}
        case Record():
            return {
                "type": ["object", "null"],
                "properties": {field.name: json_schema(field.shape) | {"description": field.meaning} for field in shape.fields},
                "required": [field.name for field in shape.fields if field.required],
                "additionalProperties": json_schema(shape.others) if shape.others else False,
            }
    return {}


def _nested(path: str, shape: Shape) -> Iterator[Parameter]:
    match shape:
        case ListOf():
            yield from _nested(f"{path}[]", shape.item)
        case Either():
            for choice in shape.choices:
                yield from _nested(path, choice)
        case Record():
            for field in shape.fields:
                name = f"{path}.{field.name}"
                if field.meaning:
                    yield Parameter(name, in_words(field.shape), field.meaning, field.default, required=field.required)
                yield from _nested(name, field.shape)
