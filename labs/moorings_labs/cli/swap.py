"""`moorings swap`: other backends for a running cluster."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from moorings_core.cli import swap as verbs_of_core

from .connection import KUBECONFIG, with_client
from .lab_argument import with_lab_argument
from .options import DRY_RUN, FORCE, KEEP, NO_WAIT, TRUST_TRACKING
from .options import given as options_given

if TYPE_CHECKING:
    from moorings_core.ports.client import Client


swap = verbs_of_core.command
swap_network_command = verbs_of_core.network
swap_proxy_command = verbs_of_core.proxy
swap_cloud_command = verbs_of_core.cloud
swap_store_command = verbs_of_core.store


@swap.command("storage")
@click.argument("storage_class", metavar="CLASS")
@click.argument("backend")
@with_lab_argument
@click.option(
    "-p", "--parameter", "given", multiple=True, metavar="NAME=VALUE", help="parameter of the new backend, as in the cluster file"
)
@KEEP
@TRUST_TRACKING
@FORCE
@DRY_RUN
@NO_WAIT
@KUBECONFIG
@click.option("--timeout", default=60.0, show_default=True, help="seconds that the nodes have to start the driver")
def swap_storage_command(storage_class: str, backend: str, name: str | None, kubeconfig_file: Path | None, **options: Any) -> None:
    """Give a StorageClass another backend; its volumes move one after the other while pods run.

    Example: moorings swap storage local btrfs -p poolSize=20Gi
    """
    from moorings_labs.storage import verbs

    parameters, spec = _parameters(options["given"]), options_given(force=options["force"], keepSeconds=options["keep"])
    spec["readAll"] = not options["trust_tracking"]

    async def work(client: Client) -> None:
        moves = await verbs.swap(client, storage_class, backend, parameters, spec, None if options["dry_run"] else options["timeout"])
        await verbs.await_moves(client, moves, wait=options["wait"])
        if options["wait"] and not options["dry_run"]:
            await verbs.confirm_swap(client, storage_class)

    with_client(name, kubeconfig_file, work)


def _parameters(given: tuple[str, ...]) -> dict[str, object]:
    """Return parameters with their values as YAML reads them. Raises UsageError."""
    import yaml

    if wrong := [text for text in given if "=" not in text]:
        raise click.UsageError(f"--parameter {wrong[0]}: expected NAME=VALUE")
    return {key: yaml.safe_load(value) for key, value in (text.split("=", 1) for text in given)}
