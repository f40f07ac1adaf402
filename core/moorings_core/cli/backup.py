"""`moorings backup`: all objects of a server at one revision, and its keys, in one file; the server may keep running."""

from __future__ import annotations

from pathlib import Path

import click

from moorings_core.base.terminal.plan_review import announce_host
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.clusters.store_backups.save import save
from moorings_core.ports.losses import Loss, LossKind, ObjectName

from .host_options import CONFIG, DATA
from .options import with_dry_run


@click.command()
@click.argument("file", type=click.Path(dir_okay=False, path_type=Path))
@DATA
@CONFIG
@click.option("--force", is_flag=True, help="replace FILE even if it is not a backup of this cluster")
@with_dry_run
def command(file: Path, data: Path, config_file: Path | None, force: bool = False, dry_run: bool = False, output: str = "text") -> None:
    """Back up a server's objects and keys to a file that only you can read. Run it on the server, which can keep running.

    Example: moorings backup /root/cluster.backup
    """
    preview = announce_host(data, dry_run=dry_run, output=output)
    page = save(file, data, config_file, force=force, dry_run=dry_run)
    contents = f"{len(page.records)} objects at revision {page.revision}"
    if dry_run:
        losses = [Loss(LossKind.DATA, "the present contents of", [ObjectName("File", "", str(file))])] if file.exists() else []
        preview.show(PlanStep(str(file), contents, Method.CREATE, losses=losses))
    else:
        click.echo(f"{contents} in {file}")
