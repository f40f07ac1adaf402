"""Finds a cluster file by its path, or by the name of a bundled example or topology."""

import os
from pathlib import Path

from moorings_core.base.suggestions import nearest
from moorings_core.ports.errors import MooringsError

from .bundled_files import place

FILE_NAME = "cluster.yaml"


class NoSuchClusterFile(MooringsError, FileNotFoundError):
    """Neither a file nor a bundled lab has that name."""


def by_name() -> dict[str, Path]:
    """Return the cluster files of the topologies and of the examples that have one."""
    topologies = {file.stem: file for file in sorted(place("topologies").glob("*.yaml"))}
    return topologies | {file.parent.name: file for file in sorted(place("examples").glob(f"*/{FILE_NAME}"))}


def is_yaml(source: str) -> bool:
    """Whether a string is the content of a cluster file rather than a name or path. Empty content means the defaults."""
    return not os.path.exists(source) and (not source.strip() or any(mark in source for mark in ("\n", ":", "{", "#", "---")))


def find(source: str | os.PathLike[str]) -> Path:
    """Return a file, a directory's cluster.yaml or a bundled file; the user's copy of an example wins. Raises NoSuchClusterFile."""
    path = Path(source, FILE_NAME) if os.path.isdir(source) else Path(source)
    if os.path.exists(path):
        return path
    bundled = by_name()
    if isinstance(source, str) and source in bundled:
        return bundled[source]
    siblings = [str(file) for file in path.parent.glob("*.y*ml")]
    suggestion = nearest(os.fspath(source), [*bundled, *siblings])
    hint = f"; did you mean {suggestion!r}?" if suggestion else "."
    raise NoSuchClusterFile(f"there is no cluster file {path.absolute()}{hint} Labs that come with moorings: {', '.join(bundled)}")
