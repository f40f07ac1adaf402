"""Compiled CEL expressions of admission policies, and their evaluation for one write and one parameter."""

import re
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any

from moorings_core.base import cel
from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.kubernetes.api.admission.match_conditions import MatchCondition, compile_expression, match_conditions
from moorings_core.ports.objects import Object

MAX_CACHED_POLICIES = 512
_MENTIONED = re.compile(r"\bvariables\.([A-Za-z_][A-Za-z0-9_]*)")


@dataclass(frozen=True, slots=True)
class CompiledExpression:
    """One expression, or its compile error. fields: the other fields of its entry in the policy."""

    expression: str
    program: cel.Program | cel.CompileError
    fields: Object

    @property
    def mentioned(self) -> frozenset[str]:
        """The policy's variables that it uses."""
        return frozenset(_MENTIONED.findall(self.expression))


@dataclass(frozen=True, slots=True)
class CompiledPolicy:
    """All expressions of a policy."""

    conditions: tuple[MatchCondition, ...]
    variables: Mapping[str, CompiledExpression]
    main: tuple[CompiledExpression, ...]
    messages: Mapping[int, CompiledExpression]
    annotations: tuple[CompiledExpression, ...]


def compile_rule(expression: str, fields: Object | None = None, *, rewritten: str = "") -> CompiledExpression:
    """Return a compiled expression; rewritten: what is compiled in its place."""
    try:
        return CompiledExpression(expression, compile_expression(rewritten or expression), fields or {})
    except cel.CompileError as error:
        return CompiledExpression(expression, error, fields or {})


def compile_policy(policy: Object, main: list[CompiledExpression]) -> CompiledPolicy:
    """Return a policy's compiled expressions; main: its validations or mutations."""
    spec = policy["spec"]
    validations = spec.get("validations") or ()
    return CompiledPolicy(
        match_conditions(spec.get("matchConditions")),
        {v["name"]: compile_rule(v["expression"]) for v in spec.get("variables") or ()},
        tuple(main),
        {i: compile_rule(v["messageExpression"]) for i, v in enumerate(validations) if v.get("messageExpression")},
        tuple(compile_rule(entry["valueExpression"], entry) for entry in spec.get("auditAnnotations") or ()),
    )


class CompiledPolicyCache:
    """A cache of compiled policies by uid and resourceVersion."""

    def __init__(self, main: Callable[[Object], list[CompiledExpression]]) -> None:
        self._main = main
        self._known = BoundedCache[str, tuple[str, CompiledPolicy]](MAX_CACHED_POLICIES)

    def of(self, policy: Object) -> CompiledPolicy:
        """Return a compiled policy."""
        metadata = policy["metadata"]
        version, rules = self._known.get(metadata["uid"], ("", None))
        if rules is None or version != metadata["resourceVersion"]:
            rules = compile_policy(policy, self._main(policy))
            self._known[metadata["uid"]] = (metadata["resourceVersion"], rules)
        return rules


@dataclass(slots=True)
class Evaluation:
    """Evaluates for one write: variables once, when they are first used."""

    variables: Mapping[str, CompiledExpression]
    values: dict[str, Any]
    ask: Any
    budget: cel.Budget = field(default_factory=cel.Budget)
    _computed: dict[str, Any] = field(default_factory=dict)
    _failed: dict[str, str] = field(default_factory=dict)

    def value(self, wanted: CompiledExpression) -> Any:
        """Return the value of an expression. Raises EvaluationError, worded as upstream's, and OutOfBudget."""
        for name in wanted.mentioned:
            if name in self.variables and self._variable(name) is False:
                why = f'composited variable "{name}" fails to evaluate: {self._failed[name]}'
                raise cel.EvaluationError(f"expression '{wanted.expression.strip()}' resulted in error: {why}")
        try:
            if isinstance(wanted.program, cel.CompileError):
                raise cel.EvaluationError(f"compilation error: compilation failed: {wanted.program}")
            return wanted.program.evaluate({**self.values, "variables": self._computed}, self.ask, self.budget)
        except cel.OutOfBudget:
            raise
        except cel.EvaluationError as error:
            raise cel.EvaluationError(f"expression '{wanted.expression.strip()}' resulted in error: {error}") from error

    def _variable(self, name: str) -> bool:
        """Compute a variable; return whether it has a value."""
        if name in self._computed:
            return True
        if name in self._failed:
            return False
        self._failed[name] = "it is defined by itself"
        try:
            self._computed[name] = self.value(self.variables[name])
        except cel.OutOfBudget:
            raise
        except cel.EvaluationError as error:
            self._failed[name] = str(error).partition("resulted in error: ")[2] or str(error)
            return False
        del self._failed[name]
        return True
