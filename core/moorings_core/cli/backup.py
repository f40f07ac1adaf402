"""`moorings backup`: all objects of a server at one revision, and its keys, in one file; the server may keep running."""

from __future__ import annotations

from pathlib import Path

import click

from moorings_core.compatibility.moved_modules import names_moved_to
from moorings_core.operations.backups.save import save

from .host_options import CONFIG, DATA
from .options import DRY_RUN


@click.command()
@click.argument("file", type=click.Path(dir_okay=False, path_type=Path))
@DATA
@CONFIG
@click.option("--force", is_flag=True, help="replace FILE even if it is not a backup of this cluster")
@DRY_RUN
def command(file: Path, data: Path, config_file: Path | None, force: bool = False, dry_run: bool = False) -> None:
    """Back up a server's objects and keys to a file that only you can read. Run it on the server, which can keep running.

    Example: moorings backup /root/cluster.backup
    """
    page = save(file, data, config_file, force=force, dry_run=dry_run)
    click.echo(f"{'would put ' if dry_run else ''}{len(page.records)} objects at revision {page.revision} in {file}")


__getattr__ = names_moved_to("moorings_core.server.store_choice")
