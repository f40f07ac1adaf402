"""Bundled cluster files and manifests: next to the package in the repository, inside the package once it is installed."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

import click

HERE = Path(__file__).parents[1]


def place(kind: str) -> Path:
    """Return the directory of the "topologies" (cluster files) or "examples" (manifests)."""
    return HERE / kind if (HERE / kind).is_dir() else HERE.parent / kind


class ClusterFile(click.Path):
    """A path, or the name of a topology that comes with moorings where there is no such file."""

    def __init__(self) -> None:
        super().__init__(exists=True, dir_okay=False, allow_dash=True, path_type=Path)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Return the file's path. Raises BadParameter."""
        known = {file.stem: file for file in sorted(place("topologies").glob("*.yaml"))}
        if not os.path.exists(value) and str(value) in known:
            return known[str(value)]
        try:
            return super().convert(value, param, ctx)
        except click.BadParameter as error:
            raise click.BadParameter(f"{error.message} Files that come with moorings: {', '.join(known)}.", ctx, param) from error
