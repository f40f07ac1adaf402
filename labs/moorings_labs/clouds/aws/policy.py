"""Evaluates identity-based IAM policies. Pure.

Source: the IAM User Guide, "Policy evaluation logic" and "IAM JSON policy elements: Condition operators". What is not modelled here
raises ValueError, so that a policy can't pass because a part of it was ignored.
"""

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import Any

ELEMENTS = frozenset({"Sid", "Effect", "Action", "Resource", "Condition"})
ADMINISTRATOR = '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]}'


@dataclass(frozen=True, slots=True)
class Access:
    """One action on one resource. context: the values of condition keys."""

    action: str
    resource: str = "*"
    context: Mapping[str, str] = field(default_factory=dict)


def allows(documents: Iterable[str], access: Access) -> bool:
    """Whether a statement allows the access and none denies it."""
    statements = [statement for document in documents for statement in _listed(json.loads(document)["Statement"])]
    return {statement["Effect"] for statement in statements if _applies(statement, access)} == {"Allow"}


def _applies(statement: Mapping[str, Any], access: Access) -> bool:
    if unknown := statement.keys() - ELEMENTS:
        raise ValueError(f"the double does not evaluate the policy elements {sorted(unknown)}")
    conditions = statement.get("Condition", {})
    return (
        any(fnmatchcase(access.action.lower(), pattern.lower()) for pattern in _listed(statement["Action"]))
        and any(fnmatchcase(access.resource, pattern) for pattern in _listed(statement["Resource"]))
        and all(
            _holds(operator, access.context.get(key), _listed(values))
            for operator, keys in conditions.items()
            for key, values in keys.items()
        )
    )


def _holds(operator: str, value: str | None, wanted: list[str]) -> bool:
    if operator == "Null":
        return json.dumps(value is None) in wanted
    if operator == "StringEquals":
        return value in wanted
    if operator == "StringLike":
        return value is not None and any(fnmatchcase(value, pattern) for pattern in wanted)
    raise ValueError(f"the double does not evaluate the condition operator {operator}")


def _listed(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]
