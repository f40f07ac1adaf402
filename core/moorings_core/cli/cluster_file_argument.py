"""The cluster file as an argument: a path, or the name of a bundled topology."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

import click


class ClusterFile(click.Path):
    """A path, or the name of a topology that comes with moorings where there is no such file."""

    def __init__(self) -> None:
        super().__init__(exists=True, dir_okay=False, allow_dash=True, path_type=Path)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Return the file's path. Raises BadParameter."""
        from moorings_core.config.kubeconfig_choice import bundled_cluster_files

        known = bundled_cluster_files()
        if not os.path.exists(value) and str(value) in known:
            return known[str(value)]
        try:
            return super().convert(value, param, ctx)
        except click.BadParameter as error:
            raise click.BadParameter(f"{error.message} Files that come with moorings: {', '.join(known)}.", ctx, param) from error
