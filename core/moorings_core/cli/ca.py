"""`moorings ca`: rotates the cluster's CA and the key of service account tokens while the cluster runs; see `pki.ca_rotation`."""

from __future__ import annotations

import asyncio
from pathlib import Path

import click

from moorings_core.base.terminal.plan_review import announce_host
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.clusters.keys import ca_rotation_steps
from moorings_core.clusters.keys.ca_rotation_driver import CaRotationDriver
from moorings_core.ports.losses import Loss, LossKind

from .host_options import DATA
from .option_types import Seconds
from .options import Group, with_dry_run

WAIT = click.option("--wait", type=Seconds(0), default=300, show_default=True, help="how long to wait for servers and nodes in each phase")


@click.group(cls=Group)
def command() -> None:
    """Rotate the cluster's CA and the key that signs service account tokens. Run it on a server.

    Example: moorings ca rotate
    """


@command.command()
@DATA
@WAIT
@with_dry_run
def rotate(data: Path, wait: float, dry_run: bool = False, output: str = "text") -> None:
    """Create new keys. Servers and nodes then trust both the old and the new keys.

    Example: moorings ca rotate
    """
    preview = announce_host(data, dry_run=dry_run, output=output)
    asyncio.run(ca_rotation_steps.rotate(CaRotationDriver(data / "pki", wait), dry_run=dry_run))
    if dry_run:
        preview.show(PlanStep(str(data / "pki"), "new keys, trusted beside the old ones", Method.LIVE))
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
@with_dry_run
def finish(data: Path, wait: float, force: bool, dry_run: bool = False, output: str = "text") -> None:
    """Switch servers and nodes to the new CA, and stop trusting the old keys.

    Example: moorings ca finish
    """
    preview = announce_host(data, dry_run=dry_run, output=output)
    asyncio.run(ca_rotation_steps.finish(CaRotationDriver(data / "pki", wait), force=force, dry_run=dry_run))
    if dry_run:
        loss = Loss(LossKind.FUNCTION, "access with certificates of the old CA, and with tokens that the old key signed")
        preview.show(PlanStep(str(data / "pki"), "stop trusting the old keys", Method.LIVE, losses=[loss]))
        return
    click.echo("Only the new keys are trusted. Next: moorings backup FILE; earlier backups have the old keys", err=True)
