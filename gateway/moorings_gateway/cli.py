"""`moorings gateway`."""

import click


@click.group()
def gateway() -> None:
    """Show how requests from outside reach pods."""
