"""`moorings load`: images for every node, or requests to a URL."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING, Any

import click

from moorings_core.cli.options import OUTPUT

from . import load_requests
from .lab_argument import one_of, with_lab_options

if TYPE_CHECKING:
    from moorings_core.terminal.output import Row


@click.command()
@click.argument("images", nargs=-1, required=True, metavar="IMAGE... | URL")
@with_lab_options
@OUTPUT
@load_requests.with_options
def load(images: tuple[str, ...], name: str | None, output: str, **options: Any) -> None:
    """Import images into every node, or send requests to a URL at a fixed rate.

    An image is an archive, or the name of an image in this machine's docker, podman or containerd. The last argument may be the lab.

    Example: moorings load web:dev web.tar

    A URL begins with http://, https://, tcp://, udp://, echo:// or dns://. The options from --from onward apply only to URLs.
    The exit code is 1 if a request failed or the rate could not be sustained. Example: moorings load http://shop/ --from client --rate 200
    """
    if "://" in images[0]:  # no image reference has it
        if len(images) > 2 or "://" in "".join(images[1:]):
            raise click.UsageError("expected one URL, optionally followed by the lab")
        load_requests.run(images[0], one_of(images[1] if images[1:] else None, name), output, **options)
    elif any(click.get_current_context().get_parameter_source(option) == click.core.ParameterSource.COMMANDLINE for option in options):
        raise click.UsageError(f"these options are for requests, and {images[0]!r} is not a URL such as http://shop/")
    else:
        _import_images(images, name, output)


def _import_images(images: tuple[str, ...], name: str | None, output: str) -> None:
    from moorings_core.terminal.output import show
    from moorings_labs.lab import find_lab
    from moorings_labs.lifecycle import image_loading

    from . import image_arguments, lab_argument

    images, name = image_arguments.words(images, name)
    lab = find_lab(lab_argument.resolve(name))
    lab_argument.announce_lab(lab.state.name)
    done = asyncio.run(image_loading.load(lab, images))
    rows: list[Row] = [{"name": node, "state": "loaded" if loaded else "off"} for node, loaded in done.items()]
    show(output, {"archive": images[0], "images": list(images), "nodes": rows}, rows, ["name", "state"])
