"""`moorings ca`: rotates the cluster's CA and the key of service account tokens while the cluster runs; see `pki.ca_rotation`."""

from __future__ import annotations

import asyncio
from pathlib import Path

import click

from moorings_core.pki.trust_bundle import RETIRE, SERVE, SIGN, TRUST

from .ca_rotation_driver import CaRotationDriver, RotationRefused
from .cluster_findings import some
from .host_options import DATA, DRY_RUN

WAIT = click.option("--wait", type=click.FloatRange(0), default=300, show_default=True, help="seconds for servers and nodes, in each phase")


@click.group()
def command() -> None:
    """Rotate the cluster's CA and the key of service account tokens. Run it on a server. Example: moorings ca rotate"""


@command.command()
@DATA
@WAIT
@DRY_RUN
def rotate(data: Path, wait: float, dry_run: bool = False) -> None:
    """Make new keys, and have them trusted beside the old ones. Example: moorings ca rotate"""
    asyncio.run(_rotate(CaRotationDriver(data / "pki", wait), dry_run=dry_run))
    if dry_run:
        click.echo("would have all servers and nodes trust new keys beside the old ones")
        return
    click.echo(
        f"Both CAs are trusted. Next: copy {data}/pki/admin.kubeconfig to where you use it, give other users new certificates "
        "and both CAs, restart the pods that use the API, then: moorings ca finish",
        err=True,
    )


@command.command()
@DATA
@WAIT
@click.option("--force", is_flag=True, help="in spite of pods from before the rotation, and of nodes that are not Ready")
@DRY_RUN
def finish(data: Path, wait: float, force: bool, dry_run: bool = False) -> None:
    """Have servers and nodes use the new CA, and end the trust in the old keys. Example: moorings ca finish"""
    asyncio.run(_finish(CaRotationDriver(data / "pki", wait), force=force, dry_run=dry_run))
    if dry_run:
        click.echo("would end the trust in the old CA and in the tokens of the old key")
        return
    click.echo("Only the new keys are trusted. Next: moorings backup FILE; earlier backups have the old keys", err=True)


async def _rotate(driver: CaRotationDriver, *, dry_run: bool = False) -> None:
    phase = await driver.phase()
    if phase == SERVE:
        raise RotationRefused("a rotation is being finished: run `moorings ca finish` first")
    if dry_run:
        await driver.require_upgraded()
        return
    await (driver.resume() if phase in (TRUST, SIGN) else driver.begin())
    if phase != SIGN:
        await driver.advance()


async def _finish(driver: CaRotationDriver, *, force: bool, dry_run: bool = False) -> None:
    phase = await driver.phase()
    if phase in ("", TRUST):
        raise RotationRefused("no new CA is trusted everywhere: run `moorings ca rotate` first")
    if dry_run:
        if not force and phase != RETIRE:
            await _require_all_prepared(driver, pods=phase == SIGN)
        return
    await driver.resume()
    while (phase := await driver.phase()) != RETIRE:
        if not force:
            await _require_all_prepared(driver, pods=phase == SIGN)
        if phase == SERVE and (renewed := await driver.renew_token_secrets()):
            click.echo(f"These Secrets get new tokens, which their users need: {', '.join(renewed)}", err=True)
        await driver.advance()


async def _require_all_prepared(driver: CaRotationDriver, *, pods: bool) -> None:
    if nodes := await driver.nodes_not_waited_for():
        raise RotationRefused(f"nodes are not Ready, and would have to join again: {some(nodes)}. Start or delete them, or give --force")
    if pods and (earlier := await driver.pods_from_before()):
        problem = f"pods may have only the old CA or token in memory: {some(earlier)}"
        raise RotationRefused(f"{problem}. Restart them, or give --force if they do not use the API or read their files again")
