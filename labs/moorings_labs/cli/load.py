"""`moorings load`: images for every node."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

import click

from moorings_core.cli.options import OUTPUT

from .lab_argument import OPTION

if TYPE_CHECKING:
    from moorings_core.terminal.output import Row


@click.command()
@click.argument("images", nargs=-1, required=True, metavar="IMAGE...")
@OPTION
@OUTPUT
def load(images: tuple[str, ...], name: str | None, output: str) -> None:
    """Import images into every node: archives, or images of this machine's docker, podman or containerd.

    The last argument may be the lab. Example: moorings load web:dev web.tar
    """
    from moorings_core.terminal.output import show
    from moorings_labs.lab import find_lab
    from moorings_labs.lifecycle import image_loading

    from . import image_arguments, lab_argument

    images, name = image_arguments.words(images, name)
    done = asyncio.run(image_loading.load(find_lab(lab_argument.resolve(name)), images))
    rows: list[Row] = [{"name": node, "state": "loaded" if loaded else "off"} for node, loaded in done.items()]
    show(output, {"archive": images[0], "images": list(images), "nodes": rows}, rows, ["name", "state"])
