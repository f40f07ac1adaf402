"""`moorings schema`: the JSON Schema of the cluster file."""

from __future__ import annotations

import click


@click.command()
def schema() -> None:
    """Print the JSON Schema of the cluster file, for editors.

    To use it, begin the cluster file with the line `# yaml-language-server: $schema=cluster.schema.json`.

    Example: moorings schema > cluster.schema.json
    """
    import json

    from moorings_core.config.json_schema import schema as made

    click.echo(json.dumps(made(), indent=2))
