"""`moorings examples`: the manifests and cluster files that come with moorings."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorings_core.cli.options import OUTPUT

if TYPE_CHECKING:
    from moorings_core.base.terminal.output import Row


@click.command()
@click.argument("name", required=False)
@click.argument("directory", default=".", type=click.Path(file_okay=False, path_type=Path))
@OUTPUT
def examples(name: str | None, directory: Path, output: str) -> None:
    """List the examples and topologies, or copy one.

    NAME is copied into DIRECTORY (default: the current one), and the copy's path is printed. Nothing is overwritten.
    An example with a cluster.yaml is a lab with a test: run `pytest` on the copy, or start the lab with `moorings up -f NAME`.

    Example: moorings examples hello && kubectl apply -f hello
    """
    from moorings_core.base.terminal.output import show
    from moorings_labs.bundled import example_files

    if name is not None:
        click.echo(example_files.copy(name, directory))
        return
    rows: list[Row] = [
        {"name": example.name, "kind": example.kind, "about": example.summary, "path": str(example.path)}
        for example in example_files.catalog()
    ]
    show(output, {"examples": rows}, rows, ["name", "kind", "about", *(["path"] if output == "wide" else [])])
