"""Finds the Stage objects of a cluster file, and imports what runs them only where there are some."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any

import yaml

from moorings_core.base import extras
from moorings_core.base.text_files import read_text
from moorings_core.ports.objects import Object

from .errors import StageError

if TYPE_CHECKING:
    from .stages.stage import Stage

MOST_BYTES = 1 << 20
MOST_STAGES = 200
LIBRARIES = ("jq", "gotpl", "goduration")


def load_stages(sources: Sequence[Object | str]) -> Sequence[Stage]:
    """Return the stages of objects, files and directories, compiled. Blocks. Raises StageError."""
    if not sources:
        return ()
    try:
        from .stages.stage import parse_stage
    except ModuleNotFoundError as error:
        if error.name not in LIBRARIES:
            raise
        raise StageError(f"stages need the Python package {error.name}: {extras.install_command('stages')}") from error
    found = [each for i, source in enumerate(sources) for each in _documents(source, f"lab.simulation.stages[{i}]")]
    if len(found) > MOST_STAGES:
        raise StageError(f"expected at most {MOST_STAGES} stages, got {len(found)}")
    stages = [parse_stage(document, where) for where, document in found]
    return list({(stage.kind, stage.name): stage for stage in stages}.values())  # a later one replaces one of its name


def _documents(source: Object | str, where: str) -> Iterator[tuple[str, Any]]:
    if not isinstance(source, str):
        yield where, source
        return
    path = Path(source)
    files = [each for each in sorted(path.glob("*.y*ml")) if each.stem != "kustomization"] if path.is_dir() else [path]
    found = [(str(file), document) for file in files for document in _read(file) if not _is_skipped(document)]
    if not found:
        raise StageError(f"{path} has no Stage")
    yield from found


def _is_skipped(document: Any) -> bool:
    """kwok's stages of volumes have their StorageClass beside them, which is for `kubectl apply`."""
    return document is None or (isinstance(document, dict) and document.get("kind") == "StorageClass")


def _read(file: Path) -> list[Any]:
    try:
        if file.stat().st_size > MOST_BYTES or not file.is_file():
            raise StageError(f"{file}: expected a file of at most {MOST_BYTES >> 20} MiB")
        return list(yaml.safe_load_all(read_text(file)))
    except OSError as error:
        raise StageError(f"{file}: {error.strerror}") from error
    except (yaml.YAMLError, RecursionError) as error:
        raise StageError(f"{file} is not valid YAML: {error}") from error
