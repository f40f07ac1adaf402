"""`moorings credentials`: creates the client certificate and kubeconfig with which a node joins; runs where the CA's key is."""

from __future__ import annotations

from pathlib import Path

import click

from moorings_core.addresses import url_host
from moorings_core.config import installation, load_file
from moorings_core.pki.authority import Authority
from moorings_core.pki.node_credentials import NodeCredentials
from moorings_core.ports.errors import MooringsError

from .host_options import CONFIG, DATA, DRY_RUN
from .node_name import node_name


class NoAuthority(MooringsError):
    """The key of the cluster's CA is not on this machine."""


@click.command()
@click.argument("node", callback=node_name)
@click.option("--address", "addresses", multiple=True, required=True, help="the node's address; may be repeated")
@click.option("--server", "host", required=True, help="the address at which nodes reach the server")
@CONFIG
@DATA
@click.option("--out", type=click.Path(file_okay=False, path_type=Path), required=True, help="the directory to write; copy it to the node")
@click.option("--force", is_flag=True, help="overwrite other credentials in --out")
@DRY_RUN
def command(
    node: str,
    addresses: tuple[str, ...],
    host: str,
    config_file: Path | None,
    data: Path,
    out: Path,
    force: bool = False,
    dry_run: bool = False,
) -> None:
    """Create the credentials of a node, to be copied to it. Run it on the server.

    Example: moorings credentials node-1 --address 192.0.2.11 --server 192.0.2.10 --out node-1
    """
    if not (data / "pki" / "ca.key").exists():
        raise NoAuthority(f"{data}/pki/ca.key does not exist: run this where `moorings server` has run, or give its --data")
    files = NodeCredentials(out)
    if not force and ((out / "ca.key").exists() or (files.exist() and files.node_name() != node)):
        raise click.UsageError(f"--out {out} has credentials that are not those of {node}: choose another directory, or give --force")
    config = load_file(config_file or installation.cluster_file(data))
    if dry_run:
        click.echo(f"would write the credentials of {node} to {out}")
        return
    authority = Authority.load_or_create(data / "pki", config.name)
    files.issue(authority, config.name, f"https://{url_host(host)}:{config.server.port}", node, addresses)
    files.read()
    click.echo(str(out))
