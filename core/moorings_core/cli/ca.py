"""`moorings ca`: rotates the cluster's CA and the key of service account tokens while the cluster runs; see `pki.ca_rotation`."""

from __future__ import annotations

import asyncio
from pathlib import Path

import click

from moorings_core.operations.keys import ca_rotation_steps
from moorings_core.operations.keys.ca_rotation_driver import CaRotationDriver

from .host_options import DATA
from .options import DRY_RUN

WAIT = click.option(
    "--wait", type=click.FloatRange(0), default=300, show_default=True, help="seconds to wait for servers and nodes in each phase"
)


@click.group()
def command() -> None:
    """Rotate the cluster's CA and the key that signs service account tokens. Run it on a server.

    Example: moorings ca rotate
    """


@command.command()
@DATA
@WAIT
@DRY_RUN
def rotate(data: Path, wait: float, dry_run: bool = False) -> None:
    """Create new keys. Servers and nodes then trust both the old and the new keys.

    Example: moorings ca rotate
    """
    asyncio.run(ca_rotation_steps.rotate(CaRotationDriver(data / "pki", wait), dry_run=dry_run))
    if dry_run:
        click.echo("would create new keys, which all servers and nodes would trust in addition to the old keys")
        return
    click.echo(
        f"Both CAs are trusted. Next: copy {data}/pki/admin.kubeconfig to where you use it, give other users new certificates "
        "and both CAs, restart the pods that use the API, then: moorings ca finish",
        err=True,
    )


@command.command()
@DATA
@WAIT
@click.option("--force", is_flag=True, help="continue even if some pods were started before the rotation or some nodes are not Ready")
@DRY_RUN
def finish(data: Path, wait: float, force: bool, dry_run: bool = False) -> None:
    """Switch servers and nodes to the new CA, and stop trusting the old keys.

    Example: moorings ca finish
    """
    asyncio.run(ca_rotation_steps.finish(CaRotationDriver(data / "pki", wait), force=force, dry_run=dry_run))
    if dry_run:
        click.echo("would stop trusting the old CA and the tokens signed by the old key")
        return
    click.echo("Only the new keys are trusted. Next: moorings backup FILE; earlier backups have the old keys", err=True)
