"""Checks of a composed YAML document, after which any reader can construct and walk it in bounded time."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from copy import deepcopy
from typing import Any

import yaml

from .errors import ConfigError

TAG = "tag:yaml.org,2002:"
STRING = f"{TAG}str"
MERGE = f"{TAG}merge"
PLAIN_TAGS = {yaml.ScalarNode: STRING, yaml.SequenceNode: f"{TAG}seq", yaml.MappingNode: f"{TAG}map"}
MAX_FILE_BYTES = 8 << 20
MAX_DEPTH = 100
MAX_ALIASED_BYTES = 2 << 20
"""What aliases and merge keys may add to a document"""
NODE_BYTES = 16
"""What a value counts beside its text"""
MAX_NUMBER_LENGTH = 100
TOO_DEEP = f"the document is nested too deeply: at most {MAX_DEPTH} levels, and no alias inside the value that it names"


class Composer(yaml.SafeLoader):
    """A loader whose failures to compose a document are all YAMLErrors with a line."""

    def compose_document(self) -> yaml.Node | None:
        """Return the next document's root."""
        try:
            return super().compose_document()
        except RecursionError:
            raise yaml.MarkedYAMLError(problem=TOO_DEEP, problem_mark=self.get_mark()) from None

    def fetch_more_tokens(self) -> None:
        """Scan on. PyYAML does not check the numbers in escapes and directives."""
        try:
            super().fetch_more_tokens()
        except (ValueError, OverflowError):
            raise yaml.MarkedYAMLError(problem="an escape or directive is out of range", problem_mark=self.get_mark()) from None


def distinct(roots: Iterable[yaml.Node]) -> Iterator[yaml.Node]:
    """Yield every node once, keys too: an alias leads to the node that it names."""
    seen: set[yaml.Node] = set()
    waiting = list(roots)
    while waiting:
        node = waiting.pop()
        if node not in seen:
            seen.add(node)
            waiting += reversed(_children(node))
            yield node


def require_bounded(root: yaml.Node, source: str) -> None:
    """Raise ConfigError if a document is too deep or too large with its aliases written out."""
    budget = MAX_ALIASED_BYTES + sum(map(_size, distinct([root])))
    waiting = [(root, 1)]
    while waiting:
        node, depth = waiting.pop()
        if depth > MAX_DEPTH:
            raise _error(node, source, TOO_DEEP)
        children = _children(node)
        budget -= sum(map(_size, children))
        if budget < 0:
            raise _error(node, source, f"aliases and merge keys add more than {MAX_ALIASED_BYTES >> 20} MiB to the document: use fewer")
        waiting += [(child, depth + 1) for child in children]


def require_readable(root: yaml.Node, source: str) -> None:
    """Raise ConfigError for a value that can't be constructed. The message never has the value, which may be a password."""
    for node in distinct([root]):
        if not node.tag.startswith(TAG):
            raise _error(node, source, "YAML reads a value that begins with ! as a tag: write it in quotes")
        if node.tag not in (MERGE, PLAIN_TAGS[type(node)]):
            try:
                construct(node)
            except ValueError as error:
                raise _error(node, source, str(error)) from None


def construct(node: yaml.Node) -> Any:
    """Return a node as plain Python values. Raises ValueError."""
    if node.tag in (f"{TAG}int", f"{TAG}float") and len(node.value) > MAX_NUMBER_LENGTH:
        raise ValueError(f"a number has at most {MAX_NUMBER_LENGTH} digits: write text in quotes")
    if not isinstance(node, yaml.ScalarNode):
        node = deepcopy(node)  # PyYAML resolves merge keys in place, after which an overridden field would be there twice
    try:
        return yaml.constructor.SafeConstructor().construct_document(node)
    except (yaml.YAMLError, ValueError, LookupError, AttributeError, TypeError, OverflowError):
        raise ValueError("YAML can't read this value: if it is text, write it in quotes") from None


def _children(node: yaml.Node) -> list[yaml.Node]:
    if isinstance(node, yaml.MappingNode):
        return [part for pair in node.value for part in pair]
    return list(node.value) if isinstance(node, yaml.SequenceNode) else []


def _size(node: yaml.Node) -> int:
    return NODE_BYTES + (len(node.value) if isinstance(node, yaml.ScalarNode) else 0)


def _error(node: yaml.Node, source: str, text: str) -> ConfigError:
    return ConfigError(source, node.start_mark.line + 1, "", text)
