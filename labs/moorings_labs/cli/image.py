"""`moorings image`: the images of a lab's nodes."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorings_core.cli.cluster_options import ChosenCluster, with_cluster_options
from moorings_core.cli.options import OUTPUT, Group

if TYPE_CHECKING:
    from moorings_core.base.terminal.output import Row


@click.group(cls=Group)
def image() -> None:
    """Bring your own images into a lab. Example: moorings image load web:dev"""


@image.command()
@click.argument("name", metavar="NAME:TAG")
@click.argument("sources", nargs=-1, required=True, metavar="SOURCE...")
@click.option("--to", "archive", required=True, type=click.Path(dir_okay=False, path_type=Path), help="the archive to write or replace")
def build(name: str, sources: tuple[str, ...], archive: Path) -> None:
    """Pack programs of this machine with their libraries and busybox into an image, without a container engine.

    A SOURCE is a program, which goes into the image's PATH; a directory, which keeps its path; or SOURCE=/PATH/IN/THE/IMAGE.
    An image has at most 2 GiB and 200,000 files. List the archive in `lab.images`.

    Example: moorings image build redis:lab redis-server redis-cli --to redis.tar
    """
    from moorings_core.base.terminal.progress import say
    from moorings_labs.image import program_image

    count = program_image.build(name, sources, archive)
    say(f"{archive} has {name}, with {count:,} files")


@image.command()
@click.argument("images", nargs=-1, required=True, metavar="IMAGE...")
@with_cluster_options
@OUTPUT
def load(images: tuple[str, ...], cluster: ChosenCluster, output: str) -> None:
    """Import images into every node, including nodes that start later.

    An image is an archive, an OCI directory, or the name of an image in this machine's docker, podman or containerd.
    The last argument may be the lab.

    Example: moorings image load web:dev db.tar
    """
    from moorings_core.base.terminal.output import show
    from moorings_labs.lab import find_lab
    from moorings_labs.lifecycle import image_loading

    from . import image_arguments

    images, name = image_arguments.words(images)
    lab = find_lab(cluster.with_lab(name).required_lab())
    lab.distribution.require("image load")
    done = asyncio.run(image_loading.load(lab, images))
    rows: list[Row] = [{"name": node, "state": "loaded" if loaded else "off"} for node, loaded in done.items()]
    show(output, {"archive": images[0], "images": list(images), "nodes": rows}, rows, ["name", "state"])
