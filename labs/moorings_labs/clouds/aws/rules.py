"""A rule stands around moto's answer to one operation: it refuses a call, or changes what comes of it."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, TypeVar

from moto.core.exceptions import ServiceException
from moto.core.responses import ActionResult

from .account import Account


@dataclass(frozen=True)
class Call:
    """One call. proceed: returns moto's answer; parameters: by their names in botocore."""

    double: Account
    operation: str
    parameters: dict[str, Any]
    proceed: Callable[[], ActionResult]

    def get(self, name: str, default: Any = None) -> Any:
        """Return a parameter."""
        found = self.parameters.get(name)
        return default if found is None else found

    @property
    def tags(self) -> dict[str, dict[str, str]]:
        """The tags that a call of EC2 asks for, by the type of resource."""
        specifications = self.get("TagSpecifications", [])
        return {given["ResourceType"]: {tag["Key"]: tag.get("Value", "") for tag in given["Tags"]} for given in specifications}

    @property
    def asked(self) -> Any:
        """All parameters as they are compared with those of an earlier call."""
        return in_order(self.parameters)


def in_order(value: Any) -> Any:
    """Return a value whose lists are sorted: clients send tags in any order, and repetitions in another one."""
    if isinstance(value, Mapping):
        return {name: in_order(each) for name, each in value.items()}
    return sorted(map(in_order, value), key=str) if isinstance(value, list) else value


T = TypeVar("T")
Rule = Callable[[Call], ActionResult]
RULES: dict[str, Rule] = {}
"""By service and operation, such as "ec2.AttachVolume\""""
PATCHES: list[tuple[object, str, object]] = []
"""Attributes of moto's classes that are exchanged while a double runs"""


def rule(*operations: str) -> Callable[[Rule], Rule]:
    """Make a function the rule of operations."""

    def note(function: Rule) -> Rule:
        RULES.update(dict.fromkeys(operations, function))
        return function

    return note


def patch(owner: object, name: str) -> Callable[[T], T]:
    """Make something the attribute of a class or module of moto."""

    def note(value: T) -> T:
        PATCHES.append((owner, name, value))
        return value

    return note


def patch_property(owner: type, name: str) -> Callable[[Callable[[Any], object]], property]:
    """Make a function a property of a class of moto."""
    return lambda getter: patch(owner, name)(property(getter))


def refuse(condition: object, code: str, message: str) -> None:
    """Answer with an error if a condition is true."""
    if condition:
        raise ServiceException(code, message)
