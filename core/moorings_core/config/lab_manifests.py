"""The fields `lab.images` and `lab.manifests`: what a new lab loads and applies."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import yaml

from moorings_core.base.limits import MAX_LAB_IMAGES, MAX_LAB_MANIFESTS

from .yaml_reader import Cursor, list_of, parse_document, schema_of, text, with_schema

IMAGE_ARCHIVES = (".tar", ".tar.gz", ".tgz")


def manifests(cursor: Cursor) -> tuple[str, ...]:
    """Parse the list of paths."""
    if len(cursor.items()) > MAX_LAB_MANIFESTS:
        raise cursor.fail(f"expected at most {MAX_LAB_MANIFESTS} files or directories")
    return list_of(text)(cursor)


def images(cursor: Cursor) -> tuple[str, ...]:
    """Parse the list of names and paths."""
    if len(cursor.items()) > MAX_LAB_IMAGES:
        raise cursor.fail(f"expected at most {MAX_LAB_IMAGES} images")
    return list_of(text)(cursor)


with_schema(manifests, schema_of(list_of(text)))
with_schema(images, schema_of(list_of(text)))


def looks_like_path(image: str) -> bool:
    """Whether a text is meant as a path and not as an image's name, even if nothing is there."""
    return image.startswith(("/", "./", "../", "~")) or image.endswith(IMAGE_ARCHIVES)


def is_image_file(path: Path) -> bool:
    """Whether a path is a file or an OCI directory. Another directory may just be named like the image that is built from it."""
    return os.path.isfile(path) or os.path.isfile(path / "oci-layout")


def with_absolute_manifests(document: str, source: Path) -> str:
    """Return a cluster file's text with paths of manifests and images that stay valid in a copy. Raises ConfigError for a missing one."""
    document = _with_absolute("manifests", _existing_path, document, source)
    return _with_absolute("images", _image, document, source)


def _existing_path(entry: Cursor, folder: Path) -> str:
    path = (folder / text(entry)).absolute()
    if not os.path.exists(path):
        raise entry.fail(f"{path} does not exist")
    return str(path)


def _image(entry: Cursor, folder: Path) -> str:
    image = text(entry)
    if looks_like_path(image) or is_image_file(folder / image):
        return _existing_path(entry, folder)
    return image


def _with_absolute(key: str, locate: Callable[[Cursor, Path], str], document: str, source: Path) -> str:
    root = parse_document(document, str(source)) if key in document else None
    if root is None or (field := root.at(f"lab.{key}")).path != f"lab.{key}":
        return document
    paths = [locate(entry, source.parent) for entry in field.items()]
    tree = yaml.safe_load(document)
    if tree["lab"][key] == paths:
        return document
    tree["lab"][key] = paths
    # In place, so that later errors name the user's lines, and a field that is given twice is still refused.
    for path, entry in zip(reversed(paths), reversed(field.items()), strict=True):
        quoted = json.dumps(path, ensure_ascii=False)
        document = document[: entry.node.start_mark.index] + quoted + document[entry.node.end_mark.index :]
    with suppress(yaml.YAMLError):
        if yaml.safe_load(document) == tree:
            return document
    return yaml.safe_dump(tree, sort_keys=False)  # a path was an alias or a block scalar
