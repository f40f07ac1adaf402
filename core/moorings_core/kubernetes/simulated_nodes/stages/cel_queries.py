"""The CEL expressions of stages, with the object as `self`. Source: kwok's pkg/utils/cel, AsBool, AsInt64 and AsDuration."""

import re
from datetime import timedelta
from itertools import count
from typing import Any, Literal, NamedTuple

from moorings_core.base import cel
from moorings_core.base.scheme.schema import Schema, named
from moorings_core.kubernetes.simulated_nodes.clock import chance
from moorings_core.kubernetes.simulated_nodes.errors import StageError
from moorings_core.ports.objects import Object

from .cel_functions import OVERLOADS, draws
from .cel_structs import STRUCTS, typed
from .fields import Fields

Purpose = Literal["condition", "weight", "duration"]
DEFINITIONS = {"Pod": "io.k8s.api.core.v1.Pod", "Node": "io.k8s.api.core.v1.Node"}
"""The kinds that kwok holds as Go structs; objects of all others are JSON"""


class CelQuery(NamedTuple):
    """A compiled expression. path: its field, for errors. struct: the type of `self`, None for JSON. words: all that the expression has."""

    program: cel.Program
    purpose: Purpose
    path: str
    struct: Schema | None
    words: frozenset[str]

    def result(self, obj: Object) -> Any:
        """Return its value, as a jq program for the same purpose would give it. Raises StageError."""
        value = self._evaluate(obj)
        match self.purpose, value / timedelta(microseconds=1) * 1000 if isinstance(value, timedelta) else value:
            case ("condition", bool()) | ("duration", str()):
                return value
            case "weight", int(number) | float(number) if abs(number) < 2**63:
                return int(number)
            case "duration", int(number) | float(number) if abs(number) < 2**63:
                return f"{int(number)}ns"
        raise StageError(f"{self.path}: expected a {self.purpose}, got {value!r:.100}")

    def _evaluate(self, obj: Object) -> Any:
        """Rand depends on the object's version: a stage is chosen again after its delay, and has to be the same one then."""
        version = obj["metadata"].get("uid"), obj["metadata"].get("resourceVersion")
        token = draws.set(chance(*version, self.path, call) for call in count())
        try:
            return self.program.evaluate({"self": typed(obj, self.struct, self.words) if self.struct else obj})
        except cel.CelError as error:
            raise StageError(f"{self.path}: {error}; test a field that may be absent with has()") from error
        finally:
            draws.reset(token)


def cel_query(parent: Fields, purpose: Purpose, kind: str) -> CelQuery:
    """Read the field `cel`. Raises StageError."""
    fields = parent.inner("cel", "expression")
    text, struct = fields.get("expression", ""), named(DEFINITIONS[kind]) if kind in DEFINITIONS else None
    try:
        program = cel.compile(text, {"self": cel.DYN}, STRUCTS if struct else cel.Extension(OVERLOADS))
    except cel.CompileError as error:
        raise fields.fail("expression", f"expected CEL with the functions of kwok and Kubernetes: {error}") from error
    return CelQuery(program, purpose, f"{fields.path}.expression", struct, frozenset(re.findall(r"\w+", text)))
