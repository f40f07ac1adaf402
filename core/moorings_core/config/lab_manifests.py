"""The field `lab.manifests`: files that a new lab applies."""

from __future__ import annotations

import json
from contextlib import suppress
from pathlib import Path

import yaml

from moorings_core.limits import MAX_LAB_MANIFESTS

from .yaml_reader import Cursor, list_of, parse_document, schema_of, text, with_schema


def manifests(cursor: Cursor) -> tuple[str, ...]:
    """Parse the list of paths."""
    if len(cursor.items()) > MAX_LAB_MANIFESTS:
        raise cursor.fail(f"expected at most {MAX_LAB_MANIFESTS} files or directories")
    return list_of(text)(cursor)


with_schema(manifests, schema_of(list_of(text)))


def with_absolute_manifests(document: str, source: Path) -> str:
    """Return a cluster file's text with paths that stay valid in a copy. Raises ConfigError for one that does not exist."""
    root = parse_document(document, str(source)) if "manifests" in document else None
    if root is None or (field := root.at("lab.manifests")).path != "lab.manifests":
        return document
    paths = [(source.parent / path).absolute() for path in manifests(field)]
    for path, entry in zip(paths, field.items(), strict=True):
        if not path.exists():
            raise entry.fail(f"{path} does not exist")
    tree = yaml.safe_load(document)
    tree["lab"]["manifests"] = list(map(str, paths))
    # In place, so that later errors name the user's lines, and a field that is given twice is still refused.
    for path, entry in zip(reversed(paths), reversed(field.items()), strict=True):
        quoted = json.dumps(str(path), ensure_ascii=False)
        document = document[: entry.node.start_mark.index] + quoted + document[entry.node.end_mark.index :]
    with suppress(yaml.YAMLError):
        if yaml.safe_load(document) == tree:
            return document
    return yaml.safe_dump(tree, sort_keys=False)  # a path was an alias or a block scalar
