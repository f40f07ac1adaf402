"""Partial answers: the parameter `fields`, as "items(name,selfLink),nextPageToken" or "items/name"."""

import re
from typing import Any

from .documents import Json


def parse(text: str) -> Json:
    """Return the selection as a tree: {field: its selection}, {} for all of it."""
    tokens = re.findall(r"[^,()/\s]+|[,()/]", text)
    return group(tokens)


def group(tokens: list[str]) -> Json:
    tree: Json = {}
    while tokens and tokens[0] != ")":
        if tokens[0] == ",":
            tokens.pop(0)
            continue
        _merge(tree, {tokens.pop(0): below(tokens)})
    return tree


def _merge(tree: Json, other: Json) -> None:
    for name, selection in other.items():
        _merge(tree.setdefault(name, {}), selection)


def below(tokens: list[str]) -> Json:
    """Return the selection that follows a name."""
    if tokens and tokens[0] == "/":
        tokens.pop(0)
        return {tokens.pop(0): below(tokens)}
    if tokens and tokens[0] == "(":
        tokens.pop(0)
        tree = group(tokens)
        tokens.pop(0)
        return tree
    return {}


def select(value: Any, tree: Json) -> Any:
    """Return the selected part of an answer."""
    if not tree:
        return value
    if isinstance(value, list):
        return [select(item, tree) for item in value]
    if not isinstance(value, dict):
        return value
    return {key: select(item, tree.get(key if key in tree else "*", {})) for key, item in value.items() if key in tree or "*" in tree}
