"""Bundled cluster files and manifests: next to the package in the repository, inside the package once it is installed."""

from pathlib import Path

from moorings_core.base.compatibility.moved_modules import names_moved_to

HERE = Path(__file__).parents[1]


def place(kind: str) -> Path:
    """Return the directory of the "topologies" (cluster files) or "examples" (manifests)."""
    return HERE / kind if (HERE / kind).is_dir() else HERE.parent / kind


__getattr__ = names_moved_to("moorings_core.cli.cluster_file_argument")
