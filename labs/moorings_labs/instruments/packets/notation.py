"""Reads a packet in scapy's notation, `IP(dst="web")/TCP(dport=80)/"text"`. The text is parsed and never run."""

from __future__ import annotations

import ast
from collections.abc import Callable, Mapping

from scapy.fields import IP6Field, IPField
from scapy.layers import dns, inet, inet6, l2, sctp, vxlan
from scapy.packet import Packet, Raw

from moorings_core.base.suggestions import nearest
from moorings_core.kernel.namespaces import call_in_new
from moorings_labs.instruments.errors import BadArgument

MAX_TEXT = 8192
MAX_BYTES = 65_535
MAX_PARTS = 500
"""Nodes of the syntax tree; it bounds the depth of recursion, too"""
FORM = """write layers with literal fields, such as IP(dst="pod/web")/UDP(dport=[53, 80])/("x" * 100)"""
LAYERS: Mapping[str, Callable[..., Packet]] = {
    name: layer
    for module in (l2, inet, inet6, dns, sctp, vxlan)
    for name, layer in vars(module).items()
    if isinstance(layer, type) and issubclass(layer, Packet) and layer.__module__ == module.__name__ and not name.startswith("_")
} | {"Raw": Raw}
Resolve = Callable[[str, int], str]
"""Returns the address of a name in an IP version"""


def parse(text: str, resolve: Resolve) -> Packet:
    """Return the packet of a text. Raises BadArgument, and what `resolve` raises."""
    if len(text) > MAX_TEXT:
        raise BadArgument(f"a packet's text may have at most {MAX_TEXT} characters")
    try:
        tree = ast.parse(text.strip(), mode="eval")
    except (SyntaxError, ValueError, RecursionError, MemoryError) as error:
        raise BadArgument(f"cannot read the packet ({error}): {FORM}") from None
    if sum(1 for _ in ast.walk(tree)) > MAX_PARTS:
        raise BadArgument(f"a packet's text may have at most {MAX_PARTS} parts")
    packet = _value(tree.body, resolve)
    if not isinstance(packet, Packet):
        raise BadArgument(f"the text has no layer: {FORM}")
    return packet


def _value(node: ast.expr, resolve: Resolve) -> object:
    match node:
        case ast.Constant(value=int() | str() | bytes() | None):
            return node.value
        case ast.List(items):
            return [_value(item, resolve) for item in items]
        case ast.Tuple(items):
            return tuple(_value(item, resolve) for item in items)
        case ast.BinOp(ast.Constant(value=str() | bytes() as text), ast.Mult(), ast.Constant(value=int() as times)):
            if max(len(text), 1) * times > MAX_BYTES:
                raise BadArgument(f"a payload may have at most {MAX_BYTES} bytes")
            return text * times
        case ast.BinOp(left, ast.Div(), right):
            lower = _value(left, resolve)
            upper = _value(right, resolve)
            if isinstance(lower, Packet) and isinstance(upper, Packet | str | bytes):
                return lower / upper
        case ast.Call(ast.Name("Raw"), [load], []):
            return _layer("Raw", {"load": _value(load, resolve)}, resolve)
        case ast.Call(ast.Name(name), [], keywords):
            return _layer(name, {keyword.arg or "**": _value(keyword.value, resolve) for keyword in keywords}, resolve)
    raise BadArgument(f"column {node.col_offset + 1} of the packet: {FORM}")


def _layer(name: str, values: dict[str, object], resolve: Resolve) -> Packet:
    if name not in LAYERS:
        raise BadArgument(f"there is no layer {name}: " + (f"did you mean {similar}?" if (similar := nearest(name, LAYERS)) else FORM))
    fields = {field.name: field for field in LAYERS[name]().fields_desc}
    for key, value in values.items():
        if key not in fields:
            raise BadArgument(f"{name} has no field {key}; it has {', '.join(fields)}")
        field = getattr(fields[key], "fld", fields[key])
        if isinstance(field, IPField | IP6Field) or (name, key) in (("ARP", "psrc"), ("ARP", "pdst")):
            values[key] = _addresses(value, 6 if isinstance(field, IP6Field) else 4, resolve)
    try:
        return call_in_new(lambda: LAYERS[name](**values))  # where scapy can't ask the machine's DNS server for a name in another field
    except Exception as error:  # scapy raises whatever a conversion does
        raise BadArgument(f"a field of {name} has a bad value: {error}") from None


def _addresses(value: object, version: int, resolve: Resolve) -> object:
    if isinstance(value, list):
        return [_addresses(item, version, resolve) for item in value]
    return resolve(value, version) if isinstance(value, str) else value
