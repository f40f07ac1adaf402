"""The audit policy file: rules that set how a request is recorded. Source: audit.k8s.io/v1 Policy."""

from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from .errors import ConfigError
from .yaml_documents import read
from .yaml_reader import Cursor, Parser, any_text, boolean, choice, free_form, list_of, parse_document, record, text

LEVELS = ("None", "Metadata", "Request", "RequestResponse")
NOTHING = 0
METADATA = 1
REQUEST = 2
RESPONSE = 3
STAGES = ("RequestReceived", "ResponseStarted", "ResponseComplete", "Panic")


@dataclass(frozen=True, slots=True)
class GroupResources:
    """Resources of a group, each of them when none is named."""

    group: str = ""
    resources: tuple[str, ...] = ()
    names: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Rule:
    """Conditions that must all hold; an empty one holds always. level is an index of LEVELS."""

    level: int = METADATA
    users: tuple[str, ...] = ()
    groups: tuple[str, ...] = ()
    verbs: tuple[str, ...] = ()
    resources: tuple[GroupResources, ...] = ()
    namespaces: tuple[str, ...] = ()
    urls: tuple[str, ...] = ()
    omit_stages: tuple[str, ...] = ()
    omit_managed_fields: bool | None = None


@dataclass(frozen=True, slots=True)
class Policy:
    """Rules, of which the first match decides; without a match nothing is recorded."""

    rules: tuple[Rule, ...] = ()
    omit_stages: tuple[str, ...] = ()
    omit_managed_fields: bool = False


def load(path: Path) -> Policy:
    """Read a policy file. Raises ConfigError with the line that is wrong, OSError."""
    cursor = parse_document(read(path), str(path))
    policy = Policy() if cursor is None else _POLICY(cursor)
    if not policy.rules:
        raise ConfigError(str(path), 1, "rules", "expected at least one rule; to record nothing, set server.audit.enabled to false")
    return policy


def _level(cursor: Cursor) -> int:
    return LEVELS.index(choice(*LEVELS)(cursor))


_RESOURCES = record(
    GroupResources,
    {"group": ("group", any_text), "resources": ("resources", list_of(text)), "resourceNames": ("names", list_of(text))},
)
_STAGES: Parser[Any] = list_of(choice(*STAGES))
_RULE = record(
    Rule,
    {
        "level": ("level", _level),
        "users": ("users", list_of(text)),
        "userGroups": ("groups", list_of(text)),
        "verbs": ("verbs", list_of(text)),
        "resources": ("resources", list_of(_RESOURCES)),
        "namespaces": ("namespaces", list_of(any_text)),
        "nonResourceURLs": ("urls", list_of(text)),
        "omitStages": ("omit_stages", _STAGES),
        "omitManagedFields": ("omit_managed_fields", boolean),
    },
)
_FIELDS: dict[str, tuple[str, Parser[Any]]] = {
    "apiVersion": ("", choice("audit.k8s.io/v1")),
    "kind": ("", choice("Policy")),
    "metadata": ("", free_form),
    "rules": ("rules", list_of(_RULE)),
    "omitStages": ("omit_stages", _STAGES),
    "omitManagedFields": ("omit_managed_fields", boolean),
}


def _made(**values: Any) -> Policy:
    values.pop("", None)
    return Policy(**values)


_POLICY: Callable[[Cursor], Policy] = record(_made, _FIELDS)
