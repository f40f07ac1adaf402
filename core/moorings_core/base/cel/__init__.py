"""Kubernetes CEL: expressions compiled and evaluated on JSON-like data, with Kubernetes' function libraries.

    program = compile("self.replicas <= self.most", {"self": DYN})
    program.evaluate({"self": {"replicas": 1, "most": 3}})    # True

The language itself is Google's C++ implementation (cel-expr-python); `library` adds the functions of Kubernetes, `type_checker` checks an
expression against an OpenAPI schema, and `cost_estimator` bounds its cost. Start at `program`.
Source: k8s.io/apiserver/pkg/cel; cel.dev.
"""

from .errors import CelError, CompileError, EvaluationError, OutOfBudget
from .library.authorization import Attributes, Decision
from .program import AUTHORIZER, BOOL, DYN, INT, RESOURCE_CHECK, STRING, Extension, Program, compile
from .runtime_cost import Budget
from .type_checker import as_values, check

__all__ = [
    "AUTHORIZER",
    "BOOL",
    "DYN",
    "INT",
    "RESOURCE_CHECK",
    "STRING",
    "Attributes",
    "Budget",
    "CelError",
    "CompileError",
    "Decision",
    "EvaluationError",
    "Extension",
    "OutOfBudget",
    "Program",
    "as_values",
    "check",
    "compile",
]
