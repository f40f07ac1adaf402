"""Lists and copies the bundled examples and topologies."""

import os
import shutil
import tempfile
from dataclasses import dataclass
from pathlib import Path

from moorings_core.base.suggestions import nearest
from moorings_core.ports.errors import MooringsError

from .bundled_files import monitoring_files, place
from .cluster_files import FILE_NAME

KINDS = {"examples": "example", "topologies": "topology"}
SUMMARIES = {
    "hello": "the demo's Deployment, Service, Job and volume (kubectl apply -f)",
    "hello-10000": "10,000 replicas for the topology thousands (kubectl apply -f)",
    "monitoring": "a configuration and alerts for Prometheus, and a dashboard for Grafana",
    "shop": "a load balancer, volumes and a network policy (kubectl apply -f)",
    "trace": "a day of jobs and machines (moorings simulate)",
    "demo": "one server and three nodes (moorings up -f)",
    "gce": "a cluster on Compute Engine (moorings cluster create -f, or up --like gce -f)",
    "aws": "a cluster on AWS (moorings cluster create -f, or up --like aws -f)",
    "metal": "a cluster on your own hosts (moorings cluster create -f, or up --like metal -f)",
    "thousands": "three real nodes and 5,000 simulated ones (moorings up -f)",
}


class NoSuchExample(MooringsError):
    """No example or topology has that name."""

    exit_code = 4


class TargetExists(MooringsError):
    """Something is in the place of the copy; nothing was written."""


@dataclass(frozen=True, slots=True)
class Example:
    """A bundled file or directory."""

    name: str
    kind: str
    summary: str
    path: Path


def catalog() -> list[Example]:
    """Return the examples, then the topologies."""
    paths = [(kind, path) for folder, kind in KINDS.items() for path in _entries(folder)]
    return [Example(path.stem, kind, SUMMARIES.get(path.stem) or _first_comment(path / FILE_NAME), path) for kind, path in paths]


def _entries(folder: str) -> list[Path]:
    paths = set(place(folder).glob("[!._]*"))
    if folder == "examples" and monitoring_files().is_dir():
        paths.add(monitoring_files())
    return sorted(paths, key=lambda path: path.name)


def _first_comment(file: Path) -> str:
    line = file.read_text().partition("\n")[0] if file.exists() else ""
    return line[1:].strip(" .") if line.startswith("#") else ""


def copy(name: str, directory: Path) -> Path:
    """Copy an example into a directory, completely or not at all; return the copy. Raises NoSuchExample, TargetExists, OSError."""
    sources = {example.name: example.path for example in catalog()}
    if name not in sources:
        suggestion = nearest(name, sources)
        hint = f" (did you mean {suggestion!r}?)" if suggestion else ""
        raise NoSuchExample(f"no example or topology {name!r}{hint}; there are: {', '.join(sources)}")
    source = sources[name]
    target = directory / source.name
    if os.path.lexists(target):
        raise TargetExists(f"{target} already exists: move it away, or name another directory (moorings examples {name} DIRECTORY)")
    directory.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=directory, prefix=".moorings-") as scratch:
        draft = Path(scratch, source.name)
        if source.is_dir():
            shutil.copytree(
                source, draft, copy_function=shutil.copy, ignore=shutil.ignore_patterns("__pycache__", ".*_cache", "lab-failures")
            )
        else:
            shutil.copyfile(source, draft)
        draft.rename(target)
    return target
