"""The CEL expressions of stages, with the object as `self`. Source: kwok's pkg/utils/cel, AsBool, AsInt64 and AsDuration."""

from __future__ import annotations

from datetime import timedelta
from typing import Any, Literal, NamedTuple

from moorings_core import cel
from moorings_core.ports.objects import Object
from moorings_core.simulated_nodes.errors import StageError

from .fields import Fields

Purpose = Literal["condition", "weight", "duration"]


class CelQuery(NamedTuple):
    """A compiled expression. path: its field, for errors."""

    program: cel.Program
    purpose: Purpose
    path: str

    def result(self, obj: Object) -> Any:
        """Return its value, as a jq program for the same purpose would give it. Raises StageError."""
        try:
            value = self.program.evaluate({"self": obj})
        except cel.CelError as error:
            raise StageError(f"{self.path}: {error}; test a field that may be absent with has()") from error
        match self.purpose, value / timedelta(microseconds=1) * 1000 if isinstance(value, timedelta) else value:
            case ("condition", bool()) | ("duration", str()):
                return value
            case "weight", int(number) | float(number) if abs(number) < 2**63:
                return int(number)
            case "duration", int(number) | float(number) if abs(number) < 2**63:
                return f"{int(number)}ns"
        raise StageError(f"{self.path}: expected a {self.purpose}, got {value!r:.100}")


def cel_query(parent: Fields, purpose: Purpose) -> CelQuery:
    """Read the field `cel`. Raises StageError."""
    fields = parent.inner("cel", "expression")
    try:
        return CelQuery(cel.compile(fields.get("expression", ""), {"self": cel.DYN}), purpose, f"{fields.path}.expression")
    except cel.CompileError as error:
        raise fields.fail("expression", f"expected CEL with Kubernetes' functions: {error}") from error
