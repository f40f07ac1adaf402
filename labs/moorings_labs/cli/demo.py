"""`moorings demo`: a tour of a lab."""

from __future__ import annotations

import click


@click.command()
@click.option("--name", default="demo", envvar="MOORINGS_LAB_NAME", show_default=True, help="name of the lab")
@click.option(
    "--like",
    "platforms",
    type=click.Choice(["gce", "aws", "metal"]),
    multiple=True,
    help="run the shop example in a lab that imitates this platform; repeatable",
)
def demo(name: str, platforms: tuple[str, ...] = ()) -> None:
    """Create a three-node lab and demonstrate it.

    It needs kubectl, and downloads nothing. The lab keeps running until `moorings down demo`.

    Example: moorings demo
    """
    from moorings_labs.bundled import shop_demo
    from moorings_labs.bundled.demo import main

    if platforms:
        shop_demo.demo(name, platforms)
    else:
        main(name)
