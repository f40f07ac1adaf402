"""`moorings token`: creates, lists and deletes the tokens with which nodes join."""

from __future__ import annotations

import shlex
from datetime import UTC, datetime, timedelta
from pathlib import Path

import click

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import SECRETS
from moorings_core.pki import join_token
from moorings_core.pki.join_token import NAMESPACE, PREFIX, JoinToken
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.objects import Object
from moorings_core.values.durations import seconds_of

from .admin_connection import KUBECONFIG, with_client
from .host_options import DRY_RUN
from .node_name import node_name

MAX_TTL = 30 * 86400


class NoSuchToken(MooringsError):
    """No join token has that id."""

    exit_code = 4


class TokenRemains(MooringsError):
    """A token still exists after its deletion."""


@click.group()
def command() -> None:
    """Create, list and delete the tokens with which nodes join. Example: moorings token create"""


@command.command()
@click.option("--ttl", default="1h", show_default=True, help="how long it is valid, at most 30d")
@click.option("--node", help="the only node that may use it; needed to replace one that exists")
@KUBECONFIG
@click.pass_context
def create(context: click.Context, ttl: str, node: str | None, kubeconfig: Path) -> None:
    """Print a token for one node; the command for that node goes to stderr. Example: moorings token create --ttl 15m"""
    seconds = seconds_of(ttl) or 0
    if not 1 <= seconds <= MAX_TTL:
        raise click.UsageError(f"--ttl {ttl}: expected a duration such as 15m, 2h or 7d, of at most 30d")
    name = "" if node is None else node_name(context, create.params[1], node)

    async def work(client: HttpClient) -> None:
        if not client.credentials.ca:
            raise click.UsageError(f"{kubeconfig} names no certificate authority, whose fingerprint a token carries")
        token = JoinToken.create(client.credentials.ca.read())
        await client.create(SECRETS, token.as_secret(datetime.now(UTC) + timedelta(seconds=seconds), name))
        click.echo(".".join(token))
        words = ["moorings", "install", "agent", "--join", client.credentials.server, *(("--node-name", name) if name else ())]
        click.echo(f"Valid for one node and {ttl}. On the node: {shlex.join(words)} --token TOKEN", err=True)

    with_client(kubeconfig, work)


@command.command("list")
@KUBECONFIG
def list_(kubeconfig: Path) -> None:
    """List the tokens, without their secrets."""
    click.echo(f"{'ID':8}{'EXPIRES':22}{'USED':6}NODE")
    for secret in with_client(kubeconfig, lambda client: client.list(SECRETS, NAMESPACE, labels=join_token.LABEL)).items:
        annotations, end = secret["metadata"].get("annotations") or {}, join_token.expiration(secret)
        user = annotations.get(join_token.USED_BY, "").partition(" ")[0]
        node, expires = user or annotations.get(join_token.NODE, "any"), f"{end:%Y-%m-%dT%H:%M:%SZ}" if end else "never"
        click.echo(f"{secret['metadata']['name'].removeprefix(PREFIX):8}{expires:22}{'yes' if user else 'no':6}{node}")


@command.command()
@click.argument("token", metavar="ID")
@KUBECONFIG
@DRY_RUN
def delete(token: str, kubeconfig: Path, dry_run: bool = False) -> None:
    """Delete a token; a node that has joined with it stays. Example: moorings token delete k3x9ab"""
    identity = token.strip().lower().partition(".")[0]

    async def work(client: HttpClient) -> None:
        if (metadata := await _metadata(client, identity)) is None:
            raise NoSuchToken(f"no join token has the id {identity!r}: `moorings token list` shows them")
        if dry_run:
            click.echo(f"would delete the token {identity}")
            return
        await client.delete(SECRETS, metadata["name"], NAMESPACE, uid=metadata["uid"])
        if await _metadata(client, identity):
            raise TokenRemains(f"the Secret {NAMESPACE}/{metadata['name']} still exists: check its finalizers")

    with_client(kubeconfig, work)


async def _metadata(client: HttpClient, identity: str) -> Object | None:
    secrets = (await client.list(SECRETS, NAMESPACE, labels=join_token.LABEL)).items
    return next((secret["metadata"] for secret in secrets if secret["metadata"]["name"] == PREFIX + identity), None)
