"""`moorings token`: creates, lists and deletes the tokens with which nodes join."""

from __future__ import annotations

import shlex
from pathlib import Path

import click

from moorings_core.client.http import HttpClient
from moorings_core.operations.admin_client import with_client
from moorings_core.operations.nodes import join_tokens
from moorings_core.terminal.output import table
from moorings_core.values.durations import seconds_of

from .admin_connection import KUBECONFIG
from .node_name import node_name
from .options import DRY_RUN

MAX_TTL = 30 * 86400


@click.group()
def command() -> None:
    """Create, list and delete the tokens that nodes use to join.

    Example: moorings token create
    """


@command.command()
@click.option("--ttl", default="1h", show_default=True, help="how long the token is valid, at most 30d")
@click.option("--node", help="the only node that may use the token; required to replace an existing node")
@KUBECONFIG
@click.pass_context
def create(context: click.Context, ttl: str, node: str | None, kubeconfig: Path) -> None:
    """Create a token for one node and print it. The command to run on that node is printed to standard error.

    Example: moorings token create --ttl 15m
    """
    seconds = seconds_of(ttl) or 0
    if not 1 <= seconds <= MAX_TTL:
        raise click.UsageError(f"--ttl {ttl}: expected a duration such as 15m, 2h or 7d, of at most 30d")
    name = "" if node is None else node_name(context, create.params[1], node)

    async def work(client: HttpClient) -> None:
        token = await join_tokens.create(client, seconds, name)
        click.echo(".".join(token))
        words = ["moorings", "install", "agent", "--join", client.credentials.server, *(("--node-name", name) if name else ())]
        click.echo(f"Valid for one node and {ttl}. On the node: {shlex.join(words)} --token TOKEN", err=True)

    with_client(kubeconfig, work)


@command.command("list")
@KUBECONFIG
def list_(kubeconfig: Path) -> None:
    """List the tokens, without their secrets."""
    rows = [("ID", "EXPIRES", "USED", "NODE")]
    for token in with_client(kubeconfig, join_tokens.list_tokens):
        expires = f"{token.expires:%Y-%m-%dT%H:%M:%SZ}" if token.expires else "never"
        rows.append((token.identity, expires, "yes" if token.is_used else "no", token.node or "any"))
    table(rows)


@command.command()
@click.argument("token", metavar="ID")
@KUBECONFIG
@DRY_RUN
def delete(token: str, kubeconfig: Path, dry_run: bool = False) -> None:
    """Delete a token. A node that has already joined with it stays in the cluster.

    Example: moorings token delete k3x9ab
    """
    identity = token.strip().lower().partition(".")[0]
    with_client(kubeconfig, lambda client: join_tokens.delete(client, identity, dry_run=dry_run))
    if dry_run:
        click.echo(f"would delete the token {identity}")
