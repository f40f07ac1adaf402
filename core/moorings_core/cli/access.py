"""`moorings access`: grants, lists and revokes limited access to a cluster."""

from __future__ import annotations

import json
import re
from dataclasses import asdict
from datetime import UTC, datetime
from pathlib import Path

import click

from moorings_core.base.terminal.output import table
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.base.values.durations import flag_seconds
from moorings_core.client.kubeconfig import load
from moorings_core.clusters.access import grants
from moorings_core.clusters.access.kubeconfig_file import KubeconfigFile
from moorings_core.clusters.access.objects import ALL_NAMESPACES, Rights

from .cluster_options import ChosenCluster, unannounced, with_cluster
from .options import TABLE_OUTPUT, Group, with_dry_run

MIN_TTL = 600
"""The API issues no shorter token"""
MAX_TTL = 365 * 86400
MAX_NAMESPACES = 100
LOOPBACK = ("https://127.0.0.1:", "https://[::1]:", "https://localhost:")


class Matching(click.types.StringParamType):
    """A text of a certain form."""

    def __init__(self, pattern: str, expected: str) -> None:
        self._pattern = pattern
        self._expected = expected

    def convert(self, value: str, param: click.Parameter | None, ctx: click.Context | None) -> str:
        """Return the text. Raises BadParameter."""
        if not re.fullmatch(self._pattern, value, re.ASCII):
            self.fail(f"{value[:70]!r}: expected {self._expected}", param, ctx)
        return value


NAME = Matching(r"[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?", "at most 63 lower-case letters, digits and inner hyphens")
ROLE = Matching(r"\w[-\w.:]{0,252}", "the name of a ClusterRole, of at most 253 characters")
URL = Matching(r"https://([-\w.]{1,253}|\[[0-9a-fA-F:]{2,39}\])(:\d{1,5})?", "https://HOST or https://HOST:PORT")
HOLDER = click.argument("holder", metavar="USER", type=NAME)


@click.group(cls=Group)
def command() -> None:
    """Give someone a kubeconfig with limited rights, and revoke it.

    Example: moorings access grant developer --role edit -n shop
    """


@command.command()
@HOLDER
@click.option("--role", type=ROLE, default="view", show_default=True, help="a ClusterRole, such as view, edit or admin")
@click.option("-n", "--namespace", "namespaces", type=NAME, multiple=True, help=f"where the role applies; up to {MAX_NAMESPACES} times")
@click.option("-A", "--all-namespaces", is_flag=True, help="grant a read-only role in the whole cluster")
@click.option("--ttl", metavar="DURATION", default="7d", show_default=True, help="how long the kubeconfig is valid, from 10m to 365d")
@click.option("--server", type=URL, metavar="URL", help="where the user reaches the API; default: as in your kubeconfig")
@click.option("--out", type=click.Path(dir_okay=False, path_type=Path), help="the file to write; default: USER.kubeconfig")
@with_cluster
def grant(
    holder: str,
    role: str,
    namespaces: tuple[str, ...],
    all_namespaces: bool,
    ttl: str,
    server: str | None,
    out: Path | None,
    cluster: ChosenCluster,
) -> None:
    """Write a kubeconfig for a role in some namespaces, and print its path. It replaces the user's earlier access.

    Example: moorings access grant developer --role edit -n shop -n staging --ttl 30d
    """
    rights = Rights(role, _scope(namespaces, all_namespaces))
    seconds = _lifetime(ttl)
    administrator = load(cluster.kubeconfig())
    path = out or Path(f"{holder}.kubeconfig")
    namespace = namespaces[0] if namespaces else "default"
    file = KubeconfigFile(path, holder, namespace, server or administrator.server, administrator)
    file.require_replaceable()
    granted = cluster.run(lambda client: grants.grant(client, holder, rights, seconds, file.write))
    if file.server.startswith(LOOPBACK):
        click.echo(f"warning: {file.server} works only on this machine: for another one, pass --server", err=True)
    click.echo(f"{holder} has {rights} until {granted.expires}, or until `moorings access revoke {holder}`.", err=True)
    click.echo(str(path))


@command.command("list")
@with_cluster
@TABLE_OUTPUT
@unannounced
def list_(cluster: ChosenCluster, output: str) -> None:
    """List who was granted access, and until when. Example: moorings access list"""
    now = datetime.now(UTC)
    rows = [("USER", "ROLE", "NAMESPACES", "EXPIRES", "STATE")]
    entries = []
    for granted in cluster.run(grants.list_grants):
        rights = granted.rights
        state = granted.state(now)
        rows.append((granted.holder, rights.role, ",".join(rights.namespaces) or "-", granted.expires or "-", state))
        entries.append({"user": granted.holder, "identity": granted.user, **asdict(rights), "expires": granted.expires, "state": state})
    if output == "json":
        click.echo(json.dumps({"grants": entries}, indent=2))
    else:
        table(rows)


@command.command()
@HOLDER
@with_cluster
@with_dry_run
def revoke(holder: str, cluster: ChosenCluster, dry_run: bool = False, output: str = "text") -> None:
    """Revoke a user's kubeconfig. The API refuses its next request, and ends its open watches and sessions.

    Example: moorings access revoke developer
    """
    cluster.run(lambda client: grants.revoke(client, holder, dry_run=dry_run))
    if dry_run:
        cluster.preview(output).show(PlanStep(f"access of {holder}", "the kubeconfig stops working", Method.DELETE))


def _scope(namespaces: tuple[str, ...], all_namespaces: bool) -> tuple[str, ...]:
    if bool(namespaces) == all_namespaces:
        raise click.UsageError("pass either -n NAMESPACE or --all-namespaces")
    if len(namespaces) > MAX_NAMESPACES:
        raise click.UsageError(f"-n is given {len(namespaces)} times: the limit is {MAX_NAMESPACES}")
    return (ALL_NAMESPACES,) if all_namespaces else tuple(dict.fromkeys(namespaces))


def _lifetime(ttl: str) -> int:
    seconds = flag_seconds(ttl) or 0
    if not MIN_TTL <= seconds <= MAX_TTL:
        raise click.UsageError(f"--ttl {ttl[:40]}: expected a duration such as 8h or 30d, from 10m to 365d")
    return int(seconds)
