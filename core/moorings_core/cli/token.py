"""`moorings token`: creates, lists and deletes the tokens with which nodes join."""

from __future__ import annotations

import json
import shlex

import click

from moorings_core.base.terminal.output import table
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.base.values.durations import flag_seconds, with_unit
from moorings_core.client.http import HttpClient
from moorings_core.clusters.nodes import join_tokens
from moorings_core.ports import timestamps

from .cluster_options import ChosenCluster, unannounced, with_cluster
from .node_name import node_name
from .options import TABLE_OUTPUT, Group, with_dry_run

MAX_TTL = 30 * 86400


@click.group(cls=Group)
def command() -> None:
    """Create, list and delete the tokens that nodes use to join.

    Example: moorings token create
    """


@command.command()
@click.option("--ttl", metavar="DURATION", default="1h", show_default=True, help="how long the token is valid, at most 30d")
@click.option("--node", help="the only node that may use the token; required to replace an existing node")
@with_cluster
@click.pass_context
def create(context: click.Context, ttl: str, node: str | None, cluster: ChosenCluster) -> None:
    """Create a token for one node and print it. The command to run on that node is printed to standard error.

    Example: moorings token create --ttl 15m
    """
    seconds = flag_seconds(ttl) or 0
    if not 1 <= seconds <= MAX_TTL:
        raise click.UsageError(f"--ttl {ttl}: expected a duration such as 15m, 2h or 7d, of at most 30d")
    name = "" if node is None else node_name(context, create.params[1], node)

    async def work(client: HttpClient) -> None:
        token = await join_tokens.create(client, seconds, name)
        click.echo(".".join(token))
        words = ["moorings", "install", "agent", "--join", client.credentials.server, *(("--node-name", name) if name else ())]
        click.echo(f"Valid for one node and {with_unit(ttl)}. On the node: {shlex.join(words)} --token TOKEN", err=True)

    cluster.run(work)


@command.command("list")
@with_cluster
@TABLE_OUTPUT
@unannounced
def list_(cluster: ChosenCluster, output: str) -> None:
    """List the tokens, without their secrets. Example: moorings token list"""
    rows = [("ID", "EXPIRES", "USED", "NODE")]
    entries = []
    for token in cluster.run(join_tokens.list_tokens):
        expires = timestamps.stamp(token.expires) if token.expires else None
        rows.append((token.identity, expires or "never", "yes" if token.is_used else "no", token.node or "any"))
        entries.append({"id": token.identity, "expires": expires, "used": token.is_used, "node": token.node})
    if output == "json":
        click.echo(json.dumps({"tokens": entries}, indent=2))
    else:
        table(rows)


@command.command()
@click.argument("token", metavar="ID")
@with_cluster
@with_dry_run
def delete(token: str, cluster: ChosenCluster, dry_run: bool = False, output: str = "text") -> None:
    """Delete a token. A node that has already joined with it stays in the cluster.

    Example: moorings token delete k3x9ab
    """
    identity = token.strip().lower().partition(".")[0]
    cluster.run(lambda client: join_tokens.delete(client, identity, dry_run=dry_run))
    if dry_run:
        cluster.preview(output).show(PlanStep(f"token {identity}", "no node can join with it", Method.DELETE))
