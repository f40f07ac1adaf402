"""`moorings demo`: a tour of a lab."""

from __future__ import annotations

import click


@click.command()
@click.option("--name", default="demo", envvar="MOORINGS_LAB_NAME", show_default=True, help="name of the lab")
def demo(name: str) -> None:
    """Create a three-node lab and show it at work.

    It needs root and kubectl, and requests nothing from outside. The lab stays up until `moorings down demo`.
    """
    from moorings_labs.bundled.demo import main

    main(name)
