"""The part of YAML that PyYAML and kubectl are sure to read alike. Pure.

Source: k8s.io/apimachinery/pkg/util/yaml, YAMLReader, for how a stream is split; go-yaml v2, resolve.go, for scalars without quotes.
"""

from __future__ import annotations

import re

import yaml

SEPARATOR = re.compile(r"^--- *\n", re.MULTILINE)
OTHER_MARKS = re.compile(r"^(---|\.\.\.|%)|\r", re.MULTILINE)
INTEGER = re.compile(r"0|-?[1-9][0-9]{0,14}")
NO_TEXT_IN_GO = re.compile(r"[yn]|[-+]?(0[xob][-+0-9a-f]+|[0-9]*\.?[0-9]*(e[-+]?[0-9]+)?)", re.IGNORECASE)
TAG = "tag:yaml.org,2002:"


class NotPlain(ValueError):
    """A text is not valid YAML, or has aliases, tags, nulls, fractions, repeated keys or other things that readers treat differently."""


def split(text: str) -> list[str]:
    """Return the documents of a stream. Like kubectl, it ends the last line."""
    return SEPARATOR.split(text.removesuffix("\n") + "\n")


def parse(document: str) -> object:
    """Return the value of one document, None for an empty one. Raises NotPlain."""
    try:
        if OTHER_MARKS.search(document) or any(isinstance(event, yaml.AliasEvent) for event in yaml.parse(document, yaml.CSafeLoader)):
            raise NotPlain
        root = yaml.compose(document, yaml.CSafeLoader)
    except (yaml.YAMLError, UnicodeError):
        raise NotPlain from None
    return None if root is None else _value(root)


def _value(node: yaml.Node) -> object:
    kind = node.tag.removeprefix(TAG)
    if isinstance(node, yaml.ScalarNode):
        return _scalar(kind, node.value, is_quoted=bool(node.style))
    if isinstance(node, yaml.SequenceNode) and kind == "seq":
        return [_value(item) for item in node.value]
    if isinstance(node, yaml.MappingNode) and kind == "map":
        keys = [_value(key) for key, _ in node.value]
        if all(isinstance(key, str) for key in keys) and len(set(keys)) == len(keys):
            return dict(zip(keys, (_value(value) for _, value in node.value), strict=True))
    raise NotPlain


def _scalar(kind: str, text: str, *, is_quoted: bool) -> object:
    if kind == "str" and (is_quoted or not NO_TEXT_IN_GO.fullmatch(text.replace("_", ""))):
        return text
    if kind == "int" and INTEGER.fullmatch(text):
        return int(text)
    if kind == "bool" and text in ("true", "false"):
        return text == "true"
    raise NotPlain
