"""`moorings rekey`: rotates the key for encryption at rest. A running server re-encrypts all objects without a restart."""

from __future__ import annotations

import asyncio
from pathlib import Path

import click

from moorings_core.base.pki.encryption_keys import add_key
from moorings_core.base.terminal.plan_review import announce_host
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.clusters.keys import rekey

from .host_options import CONFIG, DATA
from .option_types import Seconds
from .options import with_dry_run


@click.command()
@DATA
@CONFIG
@click.option("--wait", type=Seconds(0), default=300, show_default=True, help="how long to wait for the re-encryption; 0: do not wait")
@click.option("--force", is_flag=True, help="only add the key, without checking the store or other servers")
@with_dry_run
def command(
    data: Path, config_file: Path | None = None, wait: float = 300, force: bool = False, dry_run: bool = False, output: str = "text"
) -> None:
    """Rotate the key that encrypts stored objects, and print its ID. Run it on the server.

    The new key becomes the first key in DATA/pki/encryption.json. If the server is running, the command waits until no object needs an
    older key.

    Servers that share a store need the same key file, so edit it by hand in that case: add the new key in second place on every server,
    then move it to first place.

    Example: moorings rekey --dry-run
    """
    preview = announce_host(data, dry_run=dry_run, output=output)
    plan = rekey.prepare(data, config_file, force=force)
    if dry_run:
        preview.show(PlanStep(str(plan.key_file), "add a new key", Method.LIVE))
        return
    key = add_key(plan.key_file)
    click.echo(key)
    if plan.server_runs and wait:
        asyncio.run(rekey.await_reencryption(data, plan.store, key, wait))
        click.echo(f"No object needs an older key any more; you may delete them from {plan.key_file}", err=True)
    else:
        click.echo(f'The key is added. Keep the older keys until the server has logged "encrypted again" with key={key}', err=True)
