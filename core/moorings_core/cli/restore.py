"""`moorings restore`: restores the data of a server from a backup; `moorings server` then continues from the backup's revision."""

from __future__ import annotations

import asyncio
from pathlib import Path

import click

from moorings_core.config import installation, load_file
from moorings_core.operations.backups.restore import restore

from .host_options import CONFIG, DATA
from .options import DRY_RUN


@click.command()
@click.argument("file", type=click.Path(exists=True, dir_okay=False, path_type=Path))
@DATA
@CONFIG
@DRY_RUN
def command(file: Path, data: Path, config_file: Path | None, dry_run: bool = False) -> None:
    """Restore a server's data from a backup, into an empty directory and the store that the cluster file names.

    Example: moorings restore /root/cluster.backup
    """
    config = load_file(config_file or installation.cluster_file(data)).server.store
    count, revision = asyncio.run(restore(file, data, config, dry_run=dry_run))
    click.echo(f"{count} objects of revision {revision} {'would be ' if dry_run else ''}restored to {data}")
    click.echo(f"The store is {config.backend}.", err=True)
