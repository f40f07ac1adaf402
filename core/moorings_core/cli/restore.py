"""`moorings restore`: restores the data of a server from a backup; `moorings server` then continues from the backup's revision."""

from __future__ import annotations

import asyncio
from pathlib import Path

import click

from moorings_core.base.terminal.plan_review import announce_host
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.clusters.store_backups.restore import restore
from moorings_core.config import installation, load_file

from .host_options import CONFIG, DATA
from .options import EXISTING_FILE, with_dry_run


@click.command()
@click.argument("file", type=EXISTING_FILE)
@DATA
@CONFIG
@with_dry_run
def command(file: Path, data: Path, config_file: Path | None, dry_run: bool = False, output: str = "text") -> None:
    """Restore a server's data from a backup, into an empty directory and the store that the cluster file names.

    Example: moorings restore /root/cluster.backup
    """
    preview = announce_host(data, dry_run=dry_run, output=output)
    config = load_file(config_file or installation.cluster_file(data)).server.store
    count, revision = asyncio.run(restore(file, data, config, dry_run=dry_run))
    contents = f"{count} objects of revision {revision}"
    if dry_run:
        preview.show(PlanStep(str(data), contents, Method.CREATE))
    else:
        click.echo(f"{contents} restored to {data}")
    click.echo(f"The store is {config.backend}.", err=True)
