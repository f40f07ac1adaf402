"""The options that `moorings what-if` and `moorings simulate` share."""

from __future__ import annotations

from pathlib import Path

import click

SEED = click.option("--seed", default=0, show_default=True, help="of all that is random, such as ties between nodes")
OUTPUT = click.option("-o", "--output", type=click.Choice(["text", "json"]), default="text", show_default=True)
SVG = click.option("--svg", type=click.Path(dir_okay=False, writable=True, path_type=Path), help="also draw the result into this file")
SCHEDULER_CONFIG = click.option(
    "--scheduler-config", metavar="FILE", help="a KubeSchedulerConfiguration, or packing for that as the default"
)
