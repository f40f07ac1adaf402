"""Judges requests, and the double's own answers, by the schemas of Google's discovery document."""

import re
from collections.abc import Mapping
from typing import Any

from .discovery import Method
from .documents import Json
from .errors import GceError, invalid, unreadable

RANGES = {"int32": (-(2**31), 2**31 - 1), "uint32": (0, 2**32 - 1), "int64": (-(2**63), 2**63 - 1), "uint64": (0, 2**64 - 1)}
TYPES: dict[str, type | tuple[type, ...]] = {
    "string": str,
    "integer": int,
    "number": (int, float),
    "boolean": bool,
    "array": list,
    "object": dict,
}


class Judge:
    """schemas, parameters: of the document; parameters are those that every method takes."""

    def __init__(self, schemas: Json, parameters: Json) -> None:
        self._schemas, self._parameters = schemas, parameters

    def request(self, method: Method, parameters: Mapping[str, list[str]], body: Json) -> None:
        """Check the parameters and the body of a call. Raises GceError with 400."""
        self._query(method, parameters)
        if method.request:
            Walk(self._schemas, f"compute.{method.id}", method.verb == "insert").value({"$ref": method.request}, body or {}, "resource")
        elif body:
            raise unreadable(f"compute.{method.id} takes no body.")

    def answer(self, method: Method, answer: Json) -> None:
        """Check what the double itself has answered."""
        if method.response:
            Walk(self._schemas, "", False).value({"$ref": method.response}, answer, method.response)

    def _query(self, method: Method, parameters: Mapping[str, list[str]]) -> None:
        for name, values in parameters.items():
            known = method.parameters.get(name) or self._parameters.get(name)
            if known is None:
                raise unreadable(f'Unknown name "{name}": Cannot bind query parameter.')
            if len(values) > 1 and not known.get("repeated"):
                raise unreadable(f"The parameter {name} is not repeated.")
            for value in values:
                parameter(name, known, value)
        for name, known in method.parameters.items():
            if known.get("required") and name not in parameters:
                raise GceError(400, "required", f"Required parameter: {name}")


def parameter(name: str, known: Json, value: str) -> None:
    """Check one parameter of a path or query: all come as strings."""
    if known["type"] == "boolean" and value not in ("true", "false"):
        raise invalid(name, value, "Must be a boolean.")
    if known["type"] == "integer":
        whole(known, value, name)
    text(known, value, name)


def whole(schema: Json, value: str, at: str) -> None:
    """Check an integer that comes as a string."""
    if not re.fullmatch(r"-?\d+", value):
        raise invalid(at, value, "Must be an integer.")
    least, most = RANGES.get(schema.get("format", ""), RANGES["int64"])
    least, most = int(schema.get("minimum", least)), int(schema.get("maximum", most))
    if not least <= int(value) <= most:
        raise invalid(at, value, f"Must be between {least} and {most}.")


def text(schema: Json, value: str, at: str) -> None:
    """Check enum and pattern."""
    if "enum" in schema and value not in schema["enum"]:
        raise invalid(at, value, f"Must be one of {', '.join(schema['enum'])}.")
    if "pattern" in schema and not re.fullmatch(schema["pattern"], value):
        raise invalid(at, value, f"Must be a match of regex '{schema['pattern']}'")


class Walk:
    """One walk through a body. method: its required fields are asked for; inserting: fields that only the server writes are refused."""

    def __init__(self, schemas: Json, method: str, inserting: bool) -> None:
        self._schemas, self._method, self._inserting = schemas, method, inserting

    def value(self, schema: Json, value: Any, at: str) -> None:
        schema = self._schemas[schema["$ref"]] if "$ref" in schema else schema
        kind = schema.get("type", "object")
        if kind == "any":
            return
        if not isinstance(value, TYPES[kind]) or (isinstance(value, bool) and kind != "boolean"):
            raise unreadable(f"Invalid value at '{at}': {value!r} is no {kind}.")
        check = getattr(self, f"_{kind}", None)
        if check:
            check(schema, value, at)

    def _string(self, schema: Json, value: str, at: str) -> None:
        if schema.get("format") in ("int64", "uint64"):
            whole(schema, value, at)
        text(schema, value, at)

    def _integer(self, schema: Json, value: int, at: str) -> None:
        whole(schema, str(value), at)

    def _array(self, schema: Json, value: list[Any], at: str) -> None:
        for index, item in enumerate(value):
            self.value(schema["items"], item, f"{at}[{index}]")

    def _object(self, schema: Json, value: Json, at: str) -> None:
        fields, others = schema.get("properties", {}), schema.get("additionalProperties")
        for name, item in value.items():
            known = fields.get(name, others)
            if known is None:
                raise unreadable(f"Unknown name \"{name}\" at '{at}': Cannot find field.")
            if self._inserting and known.get("readOnly") and name != "kind":
                raise invalid(f"{at}.{name}", item, "The field is output only.")
            if item is not None:
                self.value(known, item, f"{at}.{name}")
        self._required(fields, value, at)

    def _required(self, fields: Json, value: Json, at: str) -> None:
        for name, known in fields.items():
            if self._method in known.get("annotations", {}).get("required", ()) and value.get(name) in (None, ""):
                raise GceError(400, "required", f"Required field '{at}.{name}' not specified")
