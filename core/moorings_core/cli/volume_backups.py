"""The verbs of `moorings volume` for backups of volume data."""

from __future__ import annotations

import functools
import re
from pathlib import Path
from typing import Any

import click

from .cluster_options import ChosenCluster, Verb, with_cluster
from .move_options import given
from .options import OUTPUT, with_dry_run
from .volume_options import ANY_SECTOR_SIZE, MODES, NAMESPACE, claim_key, valid_size

PERIODS = {"last": "backups", "hourly": "hours", "daily": "days", "weekly": "weeks", "monthly": "months", "yearly": "years"}
FILE = click.Path(exists=True, dir_okay=False, path_type=Path)
NO_WAIT = click.option("--wait/--no-wait", default=True, help="wait for the result; the operation continues without this command")
READING_NODE = click.option("--node", metavar="NAME", default="", help="the node that opens the repository")


def _with_repository(flag: str, default: str) -> Verb:
    """Return a decorator that adds the options of a repository to a verb, which receives them as `address`."""
    options = (
        click.option(
            flag,
            "location",
            metavar="URL",
            default="",
            help=f"the repository: s3://BUCKET/PREFIX, a directory or a BackupRepository; {default}",
        ),
        click.option(
            "--password-file",
            type=FILE,
            help="a file with the repository's password; needed the first time a namespace uses the repository",
        ),
        click.option("--endpoint", metavar="URL", default="", help="the URL of the S3 service; default: $AWS_ENDPOINT_URL, or AWS"),
        click.option("--region", default="", help="the region of the bucket; default: $AWS_REGION"),
        click.option(
            "--credentials-secret", metavar="NAME", default="", help="a Secret with the S3 access keys; default: from $AWS_ACCESS_KEY_ID"
        ),
        click.option("--ca-file", type=FILE, help="the certificate authority of the S3 service"),
    )

    def decorate(verb: Verb) -> Verb:
        @functools.wraps(verb)
        def called(**arguments: Any) -> Any:
            from moorings_core.operations.volumes.repositories import Address

            fields = {name: arguments.pop(name) for name in ("location", "password_file", "region", "credentials_secret", "ca_file")}
            endpoint = arguments.pop("endpoint").rstrip("/")
            address = Address(endpoint=endpoint, **fields)
            if address.is_name and address != Address(address.location):
                raise click.UsageError(f"the options of a repository need its address: give {flag} s3://BUCKET/PREFIX or a directory")
            return verb(address=address, **arguments)

        return functools.reduce(lambda decorated, option: option(decorated), reversed(options), called)

    return decorate


def _with_retention(verb: Verb) -> Verb:
    for period, unit in reversed(PERIODS.items()):
        text = "the newest N backups" if period == "last" else f"one backup for each of the last N {unit} that have one"
        verb = click.option(f"--keep-{period}", metavar="N", type=click.IntRange(1, 100_000), help=f"with --schedule: keep {text}")(verb)
    return verb


def _backup_id(context: click.Context, parameter: click.Parameter, text: str) -> str:
    if not re.fullmatch("[0-9a-fA-F]{4,64}", text):
        raise click.BadParameter(f"{text[:80]!r}: expected 4 to 64 hexadecimal digits, as `moorings volume backups` prints them")
    return text.lower()


FROM = _with_repository("--from", "default: all of the namespace")


@click.command()
@click.argument("claim")
@with_cluster
@NAMESPACE
@_with_repository("--to", "default: the namespace's only one")
@click.option("--live", is_flag=True, help="read the live volume even if its driver takes snapshots")
@click.option("--trust-timestamps", is_flag=True, help="skip files whose size, inode and time stamps are unchanged")
@click.option("--schedule", metavar="CRON", help="also back up at these times from now on, such as '0 3 * * *' or @hourly")
@click.option("--time-zone", metavar="ZONE", help="with --schedule: the time zone, such as Europe/Berlin; default: UTC")
@_with_retention
@NO_WAIT
def backup(claim: str, cluster: ChosenCluster, namespace: str, wait: bool, **options: Any) -> None:
    """Create an encrypted, incremental backup of a claim's data, and print its ID.

    Example: moorings volume backup data-db-0 --to s3://bucket/db
    """
    from moorings_core.operations.volumes import backups

    keep = given(**{period: options[f"keep_{period}"] for period in PERIODS})
    if options["schedule"] is None and (keep or options["time_zone"]):
        raise click.UsageError("--keep-* and --time-zone need --schedule; `moorings volume delete-backup` deletes a single backup")
    spec = given(live=options["live"], trustTimestamps=options["trust_timestamps"])
    spec |= given(schedule=options["schedule"], timeZone=options["time_zone"], keep=keep or None)
    key = claim_key(claim, namespace)
    cluster.announce()
    cluster.run(lambda client: backups.back_up(client, key, options["address"], spec, wait=wait))


@click.command("backups")
@with_cluster
@NAMESPACE
@FROM
@click.option("--claim", metavar="NAME", default="", help="only the backups of claims with this name")
@READING_NODE
@OUTPUT
def list_backups(cluster: ChosenCluster, namespace: str, claim: str, node: str, output: str, **options: Any) -> None:
    """List the backups in the repositories of a namespace.

    Example: moorings volume backups --from s3://bucket/db --password-file db.password
    """
    from moorings_core.operations.volumes import backups

    source = backups.Source(claim_key("any", namespace).namespace, options["address"], node)
    cluster.run(lambda client: backups.show(client, source, claim, output))


@click.command()
@click.argument("backup_id", metavar="ID", callback=_backup_id)
@with_cluster
@NAMESPACE
@FROM
@click.option("--from-namespace", metavar="NAME", help="the namespace that has the repository; default: the namespace given by -n")
@click.option("--as", "claim", metavar="NAME", help="the name of the new claim; default: the name of the backed-up claim")
@click.option("--class", "storage_class", metavar="NAME", help="the StorageClass of the new claim; default: the default class")
@click.option("--size", callback=valid_size, help="the size of the new claim, such as 20Gi; default: the size of the backed-up claim")
@click.option("--access-mode", "modes", multiple=True, type=click.Choice(MODES, case_sensitive=False), help="its access modes")
@click.option("--node", metavar="NAME", help="the node on which to create the volume")
@click.option("--zone", metavar="NAME", help="the zone in which to create the volume")
@click.option("--privileged", is_flag=True, help="also restore devices, setuid and setgid bits and file capabilities; for administrators")
@ANY_SECTOR_SIZE
@NO_WAIT
def restore(backup_id: str, cluster: ChosenCluster, namespace: str, wait: bool, **options: Any) -> None:
    """Restore a backup into a new claim. No pod starts with the claim before its data is complete.

    Example: moorings volume restore 3fa1c2d9 --class fast
    """
    from moorings_core.operations.volumes import backups

    name = claim_key(options["claim"] or "any", namespace).name
    spec = given(claimName=options["claim"] and name, storageClassName=options["storage_class"], size=options["size"])
    spec |= given(accessModes=list(options["modes"]), nodeName=options["node"], zone=options["zone"])
    spec |= given(privileged=options["privileged"], allowSectorSizeChange=options["allow_sector_size_change"])
    source = backups.Source(claim_key("any", options["from_namespace"] or namespace).namespace, options["address"], options["node"] or "")
    cluster.announce()
    cluster.run(lambda client: backups.restore(client, source, backup_id, namespace, spec, wait=wait))


@click.command("delete-backup")
@click.argument("backup_id", metavar="ID", callback=_backup_id)
@with_cluster
@NAMESPACE
@FROM
@READING_NODE
@with_dry_run
def delete_backup(backup_id: str, cluster: ChosenCluster, namespace: str, node: str, dry_run: bool, output: str, **options: Any) -> None:
    """Delete a backup from its repository, with the data that no other backup needs.

    Example: moorings volume delete-backup 3fa1c2d9
    """
    from moorings_core.operations.volumes import backups

    source = backups.Source(claim_key("any", namespace).namespace, options["address"], node)
    preview = cluster.announce(dry_run=dry_run, output=output)
    cluster.run(lambda client: backups.delete(client, source, backup_id, dry_run=dry_run, preview=preview))


VERBS = (backup, list_backups, restore, delete_backup)
