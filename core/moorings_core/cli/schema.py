"""`moorings schema`: the JSON Schema of the cluster file."""

from __future__ import annotations

import click


@click.command()
def schema() -> None:
    """Print the JSON Schema of the cluster file, for editors.

    Example: moorings schema > cluster.schema.json; then the first line of the cluster file is:
    # yaml-language-server: $schema=cluster.schema.json
    """
    import json

    from moorings_core.config.json_schema import schema as made

    click.echo(json.dumps(made(), indent=2))
