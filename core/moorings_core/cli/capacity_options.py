"""The options that `moorings what-if` and `moorings simulate` share."""

from __future__ import annotations

from pathlib import Path

import click


def _replaceable(context: click.Context, option: click.Parameter, path: Path | None) -> Path | None:
    """Refuse a file that has other content than an earlier picture. Terminals and pipes, such as /dev/stdout, pass."""
    if path is not None and path.is_file():
        from moorings_core.capacity.svg import DRAWN_HERE

        with path.open("rb") as file:
            start = file.read(1024)
        if start and not DRAWN_HERE.match(start):
            raise click.BadParameter(f"{path} exists and is not a picture that moorings drew: choose another name, or delete it")
    return path


SEED = click.option("--seed", default=0, show_default=True, help="the seed for random choices, such as ties between nodes")
SVG = click.option(
    "--svg",
    type=click.Path(dir_okay=False, writable=True, path_type=Path),
    callback=_replaceable,
    help="also draw the result into this file",
)
SCHEDULER_CONFIG = click.option(
    "--scheduler-config", metavar="FILE", help="a KubeSchedulerConfiguration file, or `packing` to make that profile the default"
)
