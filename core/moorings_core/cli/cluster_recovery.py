"""`moorings cluster backup | backups | restore`. Their operations are imported on use, so that `--help` stays fast."""

from __future__ import annotations

import asyncio
import functools
import re
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.signals import ended_by_signals
from moorings_core.ports.losses import Waiver

from .backup_options import MAX_PAUSE, valid_id
from .cluster_lifecycle import BUNDLES, CHECK, CHECK_IMAGE, FILE, TIMEOUT, as_progress, report_kubeconfig
from .cluster_options import Verb
from .options import EXISTING_FILE, OUTPUT
from .plan_options import with_review, with_waivers

if TYPE_CHECKING:
    from moorings_core.volumes.commands.repositories import Address


def _with_address(verb: Verb) -> Verb:
    """Add the options of a repository to a verb that has a `location`. It receives them all as `address`."""

    @click.option("--password-file", type=EXISTING_FILE, help="a file with the repository's password; default: the one that was saved here")
    @click.option("--endpoint", metavar="URL", default="", help="the URL of the S3 service; default: $AWS_ENDPOINT_URL, or AWS")
    @click.option("--region", default="", help="the region of the bucket; default: detected on AWS, $AWS_REGION with an endpoint")
    @click.option("--ca-file", type=EXISTING_FILE, help="the certificate authority of the S3 service")
    @functools.wraps(verb)
    def called(location: str | None, password_file: Path | None, endpoint: str, region: str, ca_file: Path | None, **arguments: Any) -> Any:
        from moorings_core.clusters.recovery.sources import absolute
        from moorings_core.volumes.commands.repositories import Address

        if location is None:
            if password_file or (arguments.get("prefix") and not arguments.get("namespace")):
                raise click.UsageError("--password-file and --id are for a repository: name it as BACKUP")
            return verb(address=Address(endpoint=endpoint.rstrip("/")), **arguments)
        if not location.strip("/ "):
            raise click.UsageError("the place of the backups is empty: give s3://BUCKET/PREFIX or a path")
        return verb(address=absolute(Address(location, endpoint.rstrip("/"), region, password_file, ca_file=ca_file)), **arguments)

    return called


def _valid_namespace(context: click.Context, parameter: click.Parameter, name: str | None) -> str:
    """An empty name, as from an unset variable, must not turn this into a restore of everything."""
    if name is not None and not re.fullmatch(r"[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?", name):
        raise click.BadParameter("expected the name of a namespace, of at most 63 lowercase letters, digits and hyphens")
    return name or ""


@click.command()
@FILE
@click.option(
    "--to", "location", metavar="URL", required=True, help="s3://BUCKET/PREFIX, or a directory that this machine and all nodes share"
)
@_with_address
@click.option("--live", is_flag=True, help="read volumes without a snapshot or a pause; the backup may be inconsistent, and is marked")
@MAX_PAUSE
@click.option("--exclude", "excluded", metavar="NAMESPACE[/CLAIM]", multiple=True, help="leave out the data of these claims; repeatable")
@click.option("--keep-last", metavar="N", type=click.IntRange(1, 100_000), help="then delete all but the cluster's newest N backups")
@TIMEOUT
def backup(
    file: Path, address: Address, live: bool, max_pause: int | None, excluded: tuple[str, ...], keep_last: int | None, timeout: int
) -> None:
    """Back up a cluster's objects, its keys and the data of all volumes, and print the backup's ID.

    Example: moorings cluster backup -f gce.yaml --to s3://bucket/shop
    """
    from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
    from moorings_core.clusters.recovery.backup import back_up
    from moorings_core.clusters.recovery.backup_run import BackupHasGaps, BackupOptions

    options = BackupOptions(live, excluded, keep_last or 0, max_pause)
    try:
        with ended_by_signals():
            written = asyncio.run(back_up(ClusterFile.load(file, is_in_use=True), address, options, timeout))
    except BackupHasGaps as error:
        click.echo(error.backup.id[:8])
        raise
    click.echo(written.id[:8])


@click.command()
@click.argument("location", metavar="[PLACE]", required=False)
@FILE
@_with_address
@OUTPUT
def backups(file: Path, address: Address, output: str) -> None:
    """List the backups of clusters in a repository, or the scheduled backups of the store. No cluster has to run.

    Example: moorings cluster backups -f gce.yaml s3://bucket/shop
    """
    from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
    from moorings_core.clusters.recovery.listing import show

    with ended_by_signals():
        show(ClusterFile.load(file, is_in_use=True), address, output)


@click.command()
@click.argument("location", metavar="[BACKUP]", required=False)
@FILE
@_with_address
@click.option("--id", "prefix", metavar="ID", callback=valid_id, help="a backup from `moorings cluster backups`; default: the newest")
@click.option(
    "--replace-store", is_flag=True, allow_from_autoenv=False, help="set aside a store that servers still have, such as a damaged one"
)
@click.option("--copy-of", metavar="NAME", default="", help="restore a copy of the cluster with this name, and leave that cluster alone")
@click.option(
    "--namespace",
    "-n",
    metavar="NAME",
    allow_from_autoenv=False,
    callback=_valid_namespace,
    help="restore only this one, into the running cluster",
)
@click.option(
    "--as",
    "target",
    metavar="NAME",
    allow_from_autoenv=False,
    callback=_valid_namespace,
    help="with --namespace: restore a copy under this name",
)
@click.option("--overwrite", is_flag=True, allow_from_autoenv=False, help="with --namespace: replace objects that exist, except claims")
@with_review
@BUNDLES
@CHECK
@CHECK_IMAGE
@TIMEOUT
@with_waivers(Waiver.ALLOW_DATA_LOSS, Waiver.SKIP_HEALTH_CHECK)
def restore(
    file: Path,
    address: Address,
    prefix: str,
    replace_store: bool,
    copy_of: str,
    namespace: str,
    target: str,
    overwrite: bool,
    review: Review,
    **options: Any,
) -> None:
    """Bring a lost cluster back on the file's machines, and print the path of its kubeconfig. Safe to interrupt and repeat.

    BACKUP is a repository of `moorings cluster backup`, the place that server.backups.to names, or one backup file of the store.
    Without it, the newest scheduled backup is taken from server.backups.to or the cluster's own bucket.
    Surviving nodes and volumes are kept. With --namespace, one namespace comes back into the cluster that runs,
    by default from the repository of server.clusterBackups.

    Example: moorings cluster restore -f metal.yaml s3://bucket/shop --password-file shop.password
    """
    from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
    from moorings_core.clusters.lifecycle.session import Options
    from moorings_core.clusters.recovery import restore as operation
    from moorings_core.clusters.recovery.namespace_restore import NamespaceRequest, restore_namespace

    settings = Options(dry_run=review.dry_run, **options)
    if namespace and replace_store:
        raise click.UsageError("--namespace restores into the running cluster, so it does not go with --replace-store")
    if not namespace and (target or overwrite):
        raise click.UsageError("--as and --overwrite need --namespace")
    with ended_by_signals():
        if namespace:
            loaded = ClusterFile.load(file, is_in_use=True)
            request = NamespaceRequest(namespace, target or namespace, copy_of or loaded.config.name, overwrite)
            asyncio.run(restore_namespace(loaded, address, prefix, request, settings, as_progress(review)))
            return
        work = operation.restore(
            ClusterFile.load(file), address, prefix, settings, as_progress(review), replaces_store=replace_store, copy_of=copy_of
        )
        report_kubeconfig(review, asyncio.run(work))
