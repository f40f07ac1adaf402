"""The verbs of `moorings volume` for backups of volume data."""

from __future__ import annotations

from typing import Any

import click

from .backup_options import (
    FROM,
    MAX_PAUSE,
    NO_WAIT,
    PERIODS,
    READING_NODE,
    selection,
    valid_id,
    with_claims,
    with_repository,
    with_retention,
)
from .cluster_options import ChosenCluster, unannounced, with_cluster, with_cluster_options
from .move_options import given
from .options import OUTPUT, with_dry_run
from .volume_options import ANY_SECTOR_SIZE, MODES, NAMESPACE, claim_key, valid_size


@click.command()
@with_claims
@NAMESPACE
@click.option("--all", "all_claims", is_flag=True, help="back up all claims of the namespace as one set")
@click.option("--pod", metavar="NAME", help="back up the claims of a pod as one set")
@with_repository("--to", "default: the namespace's only one")
@click.option("--live", is_flag=True, help="read the live volumes, without a snapshot or a pause; the backup may be inconsistent")
@MAX_PAUSE
@click.option(
    "--sample",
    metavar="PERCENT",
    type=click.IntRange(0, 100),
    help="verify this part of the repository, and restore and compare some files",
)
@click.option("--trust-timestamps", is_flag=True, help="skip files whose size, inode and time stamps are unchanged")
@click.option("--schedule", metavar="CRON", help="also back up at these times from now on, such as '0 3 * * *' or @hourly")
@click.option("--time-zone", metavar="ZONE", help="with --schedule: the time zone, such as Europe/Berlin; default: UTC")
@with_retention
@NO_WAIT
def backup(claims: list[str], cluster: ChosenCluster, wait: bool, **options: Any) -> None:
    """Create an encrypted, incremental backup of claims at one instant, and print its ID.

    Where no snapshot can capture the instant, their pods are paused for a last round.

    Example: moorings volume backup -n shop --all --to s3://bucket/shop
    """
    from moorings_core.volumes.commands import backups

    keep = given(**{period: options[f"keep_{period}"] for period in PERIODS})
    if options["schedule"] is None and (keep or options["time_zone"]):
        raise click.UsageError("--keep-* and --time-zone need --schedule; `moorings volume delete-backup` deletes a single backup")
    spec = given(live=options["live"], trustTimestamps=options["trust_timestamps"])
    spec |= given(schedule=options["schedule"], timeZone=options["time_zone"], keep=keep or None)
    spec |= given(maxPauseSeconds=options["max_pause"], samplePercent=options["sample"])
    spec |= selection(claims, claim_key("any", cluster.namespace).namespace, options["pod"], all_claims=options["all_claims"])
    cluster.run(lambda client: backups.back_up(client, cluster.namespace, options["address"], spec, wait=wait))


@click.command("backups")
@with_cluster
@NAMESPACE
@FROM
@click.option("--claim", metavar="NAME", default="", help="only the backups of claims with this name")
@READING_NODE
@OUTPUT
@unannounced
def list_backups(cluster: ChosenCluster, claim: str, node: str, output: str, **options: Any) -> None:
    """List the backups in the repositories of a namespace.

    Example: moorings volume backups --from s3://bucket/db --password-file db.password
    """
    from moorings_core.volumes.commands import backup_listing

    source = backup_listing.Source(claim_key("any", cluster.namespace).namespace, options["address"], node)
    cluster.run(lambda client: backup_listing.show(client, source, claim, output))


@click.command()
@click.argument("backup_id", metavar="[ID]", required=False, callback=valid_id)
@with_cluster
@NAMESPACE
@FROM
@click.option("--latest", is_flag=True, help="instead of an ID: the newest backups of the namespace's claims")
@click.option("--claim", "claims", metavar="NAME", multiple=True, help="restore only this claim of a set; can be repeated")
@click.option(
    "--path", "paths", metavar="PATH", multiple=True, help="with --as: restore only this file or directory of the volume; can be repeated"
)
@click.option("--salvage", is_flag=True, help="restore what is readable of a damaged or incomplete backup")
@click.option("--from-namespace", metavar="NAME", help="the namespace that has the repository; default: the namespace given by -n")
@click.option("--as", "claim", metavar="NAME", help="the name of the new claim; default: the name of the backed-up claim")
@click.option("--class", "storage_class", metavar="NAME", help="the StorageClass of the new claim; default: the original one if it exists")
@click.option("--size", callback=valid_size, help="the size of the new claim, such as 20Gi; default: the size of the backed-up claim")
@click.option("--access-mode", "modes", multiple=True, type=click.Choice(MODES, case_sensitive=False), help="its access modes")
@click.option("--node", metavar="NAME", help="the node on which to create the volume")
@click.option("--zone", metavar="NAME", help="the zone in which to create the volume")
@click.option("--privileged", is_flag=True, help="also restore devices, setuid and setgid bits and file capabilities; for administrators")
@ANY_SECTOR_SIZE
@NO_WAIT
def restore(backup_id: str, cluster: ChosenCluster, wait: bool, **options: Any) -> None:
    """Restore a backup or a set into new or waiting claims. No pod starts with a claim before its data is complete.

    Example: moorings volume restore -n shop --latest
    """
    from moorings_core.volumes.commands import backup_listing, restores

    if bool(backup_id) == options["latest"]:
        raise click.UsageError("give either the ID of a backup or a set, or --latest")
    if options["paths"] and not options["claim"]:
        raise click.UsageError("--path needs --as NAME, so that no pod mistakes a part of the data for all of it")
    namespace = cluster.namespace
    claims = [claim_key(claim, namespace).name for claim in options["claims"]]
    name = claim_key(options["claim"] or "any", namespace).name
    spec = given(claimName=options["claim"] and name, storageClassName=options["storage_class"], size=options["size"])
    spec |= given(accessModes=list(options["modes"]), nodeName=options["node"], zone=options["zone"])
    spec |= given(paths=[path.removeprefix("./").strip("/") for path in options["paths"]], salvage=options["salvage"])
    spec |= given(privileged=options["privileged"], allowSectorSizeChange=options["allow_sector_size_change"])
    source = backup_listing.Source(
        claim_key("any", options["from_namespace"] or namespace).namespace, options["address"], options["node"] or ""
    )
    cluster.run(lambda client: restores.restore(client, source, backup_id, namespace, spec, wait=wait, claims=claims))


@click.command("delete-backup")
@click.argument("backup_id", metavar="ID", callback=valid_id)
@with_cluster
@NAMESPACE
@FROM
@READING_NODE
@with_dry_run
def delete_backup(backup_id: str, cluster: ChosenCluster, node: str, dry_run: bool, output: str, **options: Any) -> None:
    """Delete a backup or a set from its repository, with the data that no other backup needs.

    Example: moorings volume delete-backup 3fa1c2d9
    """
    from moorings_core.volumes.commands import backup_listing

    source = backup_listing.Source(claim_key("any", cluster.namespace).namespace, options["address"], node)
    preview = cluster.preview(output)
    cluster.run(lambda client: backup_listing.delete(client, source, backup_id, dry_run=dry_run, preview=preview))


@click.command()
@click.argument("backup_id", metavar="[ID]", required=False, callback=valid_id)
@with_cluster_options
@NAMESPACE
@FROM
@click.option("--sample", metavar="PERCENT", type=click.IntRange(0, 100), default=100, help="read only this part of the data")
@READING_NODE
@OUTPUT
def verify(backup_id: str, cluster: ChosenCluster, sample: int, node: str, output: str, **options: Any) -> None:
    """Read the repositories of a namespace, or one backup or set, and mark the backups that have lost data.

    Example: moorings volume verify -n shop --sample 10
    """
    from moorings_core.volumes.commands import backup_listing

    if backup_id and sample != 100:
        raise click.UsageError("--sample applies to whole repositories: leave it or the ID out")
    source = backup_listing.Source(claim_key("any", cluster.namespace).namespace, options["address"], node)
    cluster.run(lambda client: backup_listing.verify(client, source, backup_id, sample, output))


VERBS = (backup, list_backups, restore, verify, delete_backup)
