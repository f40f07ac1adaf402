"""`moorings credentials`: creates the client certificate and kubeconfig with which a node joins; runs where the CA's key is."""

from __future__ import annotations

from pathlib import Path

import click

from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.base.terminal.plan_review import announce_host
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.clusters.nodes.credentials import issue
from moorings_core.ports.losses import Loss, LossKind, ObjectName

from .host_options import CONFIG, DATA
from .node_name import node_name
from .options import with_dry_run


@click.command()
@click.argument("node", callback=node_name)
@click.option("--address", "addresses", multiple=True, required=True, help="the node's address; may be repeated")
@click.option("--server", "host", required=True, help="the address at which nodes reach the server")
@CONFIG
@DATA
@click.option("--out", type=click.Path(file_okay=False, path_type=Path), required=True, help="the directory to write; copy it to the node")
@click.option("--force", is_flag=True, help="overwrite other credentials in --out")
@with_dry_run
def command(
    node: str,
    addresses: tuple[str, ...],
    host: str,
    config_file: Path | None,
    data: Path,
    out: Path,
    force: bool = False,
    dry_run: bool = False,
    output: str = "text",
) -> None:
    """Create the credentials for a node. Run it on the server, then copy the directory to the node.

    Example: moorings credentials node-1 --address 192.0.2.11 --server 192.0.2.10 --out node-1
    """
    preview = announce_host(data, dry_run=dry_run, output=output)
    issue(node, addresses, host, out, data=data, config_file=config_file, force=force, dry_run=dry_run)
    if dry_run:
        loss = Loss(LossKind.DATA, "the present credentials in", [ObjectName("File", "", str(out))])
        preview.show(PlanStep(str(out), f"credentials of {node}", Method.CREATE, losses=[loss] if NodeCredentials(out).exist() else []))
    else:
        click.echo(str(out))
