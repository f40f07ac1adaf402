"""The objects in users' manifests: YAML with any number of documents, JSON, lists of objects, or a directory of such files."""

from __future__ import annotations

import re
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import orjson

from moorings_core.base.limits import MAX_BODY_BYTES, MAX_MANIFEST_BYTES
from moorings_core.base.text_files import decode
from moorings_core.kubernetes.api.formats import yaml_body
from moorings_core.ports.objects import Object

from .errors import BadInput

SUFFIXES = (".yaml", ".yml", ".json")
SEPARATOR = re.compile(r"^---(?=\s|$)", re.MULTILINE)
"""Source: YAML 1.2, 9.1.2; kubectl cuts documents at such lines, too"""


class Manifest(NamedTuple):
    """An object, and the file and line where its document begins."""

    source: str
    obj: Object

    def error(self, text: object) -> BadInput:
        """Return an error about it."""
        return BadInput(f"{self.source}: {text}")


def read(path: Path) -> list[Manifest]:
    """Return the objects of a file, a directory, or "-" for standard input. Raises BadInput, UnreadableText, OSError."""
    files = sorted(each for each in path.iterdir() if each.suffix in SUFFIXES) if path.is_dir() else [path]
    found = [manifest for file in files for manifest in _documents(_text(file), str(file))]
    if not found:
        raise BadInput(f"{path}: no objects in it")
    return found


def _text(path: Path) -> str:
    with open(sys.stdin.fileno() if str(path) == "-" else path, "rb", closefd=str(path) != "-") as file:
        data = file.read(MAX_MANIFEST_BYTES + 1)
    if len(data) > MAX_MANIFEST_BYTES:
        raise BadInput(f"{path}: larger than {MAX_MANIFEST_BYTES >> 20} MiB")
    return decode(data, str(path))


def _documents(text: str, file: str) -> Iterator[Manifest]:
    line = 1
    for document in SEPARATOR.split(text):
        source = f"{file}:{line}"
        yield from _objects(_parsed(document, source), source)
        line += document.count("\n")


def _parsed(document: str, source: str) -> object:
    try:
        return orjson.loads(document)
    except orjson.JSONDecodeError:
        if len(document) > MAX_BODY_BYTES:
            raise BadInput(f"{source}: a YAML document may have {MAX_BODY_BYTES >> 20} MiB") from None
    try:
        parsed = yaml_body.parse(document.encode())
    except yaml_body.YamlError as error:
        raise BadInput(f"{source}: in the document that begins here: {error}") from error
    if parsed.duplicates:
        raise BadInput(f"{source}: in the document that begins here: {parsed.duplicates[0].strip()}")
    return orjson.loads(parsed.json)


def _objects(value: object, source: str) -> Iterator[Manifest]:
    if value is None:
        return
    if not isinstance(value, dict) or not all(isinstance(value.get(field), str) for field in ("apiVersion", "kind")):
        raise BadInput(f"{source}: expected an object with apiVersion and kind")
    if value["kind"].endswith("List") and isinstance(value.get("items"), list):
        for item in value["items"]:
            yield from _objects(item, source)
    elif not isinstance(metadata := value.get("metadata"), dict) or not isinstance(
        metadata.get("name") or metadata.get("generateName"), str
    ):
        raise BadInput(f"{source}: this {value['kind']} needs metadata.name")
    else:
        yield Manifest(source, value)
