"""Pods and nodes as kwok's CEL sees them: Go structs, with zero values, timestamps and quantities.

Here a struct is a map in which absent fields are filled in, so has() is rewritten to look for a mark beside such a field.
Source: kwok's pkg/utils/cel, default.go and resource_list.go; easycel 0.6.0, FindStructFieldType.
"""

from typing import Any

from moorings_core.base import cel
from moorings_core.base.cel.ast_rewriting import MutableAst, copied
from moorings_core.base.cel.checked_ast import nodes
from moorings_core.base.cel.library.declare import QUANTITY, Overload
from moorings_core.base.scheme.schema import Schema
from moorings_core.ports.objects import Object

from .cel_functions import OVERLOADS, quantity

UNSET = "@unset "
ZERO_TIME = "0001-01-01T00:00:00Z"
ZEROS: dict[str, Any] = {"string": "", "integer": 0, "boolean": False, "quantity": "0", "array": [], "map": {}, "object": {}}
RESOURCE_LISTS = ("requests", "limits", "overhead", "capacity", "allocatable", "allocatedResources")
RESOURCE = Overload("@resource", ("map string dyn", "string"), QUANTITY, False, lambda listed, name: listed.get(name, quantity(0)))


def typed(value: Any, schema: Schema, names: frozenset[str]) -> Any:
    """Return JSON as a value of its Go type. Only fields with these names are converted: an expression reads few of a pod's hundreds."""
    if schema.format == "date-time":
        return cel.as_values(value or ZERO_TIME, {"type": "string", "format": "date-time"})
    if value is None and (_is_pointer(schema) or (value := ZEROS.get(schema.type)) is None):
        return None
    if schema.items is not None:
        return [typed(each, schema.items, names) for each in value]
    if schema.values is not None:
        return {key: typed(each, schema.values, names) for key, each in value.items()}
    return _struct(value, schema, names) if schema.type == "object" else quantity(value) if schema.type == "quantity" else value


def _struct(value: Object, schema: Schema, names: frozenset[str]) -> Object:
    made = dict(value)
    for name in schema.properties.keys() & names:
        field, given = schema.properties[name], value.get(name)
        made[name] = typed(given, field, names)
        if given is None or not (given or _is_pointer(field)):
            made[UNSET + name] = True
    return made


def _is_pointer(schema: Schema) -> bool:
    return "p" in schema.shape


def _rewrite(checked: MutableAst) -> None:
    for node in list(nodes(checked.root)):
        if node.select.test:
            _test_the_mark(checked, node)
        elif node.call.function == "_[_]" and node.call.args[0].select.field in RESOURCE_LISTS:
            node.id, node.call.function = checked.new_id(), RESOURCE.name


def _test_the_mark(checked: MutableAst, node: Any) -> None:
    """Turn has(x.f) into has(x.f) != has(x.mark): only a field that is there has a mark."""
    present, marked = copied(node), copied(node)
    marked.id, marked.select.field = checked.new_id(), UNSET + node.select.field
    node.Clear()
    node.id, node.call.function = checked.new_id(), "_!=_"
    node.call.args.extend((present, marked))


STRUCTS = cel.Extension((*OVERLOADS, RESOURCE), _rewrite)
"""For expressions on the results of `typed`"""
