"""`moorings load`: images for every node, or requests to a URL."""

from __future__ import annotations

from typing import Any

import click

from moorings_core.cli.options import OUTPUT

from . import image, load_requests
from .lab_argument import one_of, with_lab_options


@click.command(hidden=True)
@click.argument("images", nargs=-1, required=True, metavar="IMAGE... | URL")
@with_lab_options
@OUTPUT
@load_requests.with_options
def load(images: tuple[str, ...], name: str | None, output: str, **options: Any) -> None:
    """Run `moorings image load` for images, or `moorings traffic` for a URL.

    The options from --from onward apply only to URLs. The last argument may be the lab.

    Example: moorings load web:dev web.tar
    """
    if "://" in images[0]:  # no image reference has it
        if len(images) > 2 or "://" in "".join(images[1:]):
            raise click.UsageError("expected one URL, optionally followed by the lab")
        load_requests.run(images[0], one_of(images[1] if images[1:] else None, name), output, **options)
    elif any(click.get_current_context().get_parameter_source(option) == click.core.ParameterSource.COMMANDLINE for option in options):
        raise click.UsageError(f"these options are for requests, and {images[0]!r} is not a URL such as http://shop/")
    else:
        image.import_images(images, name, output)
