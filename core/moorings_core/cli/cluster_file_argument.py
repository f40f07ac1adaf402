"""The cluster file as an argument: a path, or the name of a bundled topology."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any

import click


class ClusterFile(click.Path):
    """A file, a directory with a cluster.yaml, or the name of a lab that comes with moorings where there is no such file."""

    def __init__(self) -> None:
        super().__init__(exists=True, dir_okay=False, allow_dash=True, path_type=Path)

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> Any:
        """Return the file's path. Raises BadParameter."""
        from moorings_core.base.suggestions import nearest
        from moorings_core.config.kubeconfig_choice import bundled_cluster_files

        known = bundled_cluster_files()
        if os.path.isdir(value) and os.path.isfile(file := Path(value, "cluster.yaml")):
            return file
        if not os.path.isfile(value) and str(value) in known:
            return known[str(value)]
        try:
            return super().convert(value, param, ctx)
        except click.BadParameter as error:
            suggestion = nearest(str(value), known)
            hint = f" Did you mean {suggestion!r}?" if suggestion else ""
            raise click.BadParameter(f"{error.message}{hint} Files that come with moorings: {', '.join(known)}.", ctx, param) from error
