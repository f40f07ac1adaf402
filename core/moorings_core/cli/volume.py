"""`moorings volume`: moves of volumes while their pods run, and backups of their data."""

from __future__ import annotations

from typing import Any

import click

from moorings_core.ports.losses import Waiver

from .cluster_options import ALL_NAMESPACES, ChosenCluster, namespace_option, unannounced, with_cluster, with_cluster_options
from .move_options import FORCE, KEEP, NO_WAIT, TRUST_TRACKING, UPDATE_TEMPLATE, given, template_choice
from .option_types import Seconds
from .options import OUTPUT, Group, with_dry_run
from .plan_options import with_waivers
from .volume_backups import VERBS as BACKUP_VERBS
from .volume_options import ANY_SECTOR_SIZE, MODES, NAMESPACE, claim_key, valid_size
from .volume_scan import scan

READ_ALL = click.option("--read-all", is_flag=True, help="compare every byte while the pods are paused; this is the default")


@click.group(cls=Group)
def volume() -> None:
    """Move volumes while their pods run, and back up their data. Example: moorings volume move data-db-0 --class fast"""


command = volume
volume.add_command(scan)
for verb in BACKUP_VERBS:
    volume.add_command(verb)


@volume.command()
@click.argument("claim")
@with_cluster
@NAMESPACE
@click.option("--class", "storage_class", metavar="NAME", help="the StorageClass of the new volume; default: the current class")
@click.option("--size", callback=valid_size, help="the size of the new volume, such as 20Gi; default: the current size")
@click.option(
    "--access-mode", "modes", multiple=True, type=click.Choice(MODES, case_sensitive=False), help="the access modes of the new volume"
)
@click.option("--node", metavar="NAME", help="the node on which to create the new volume; pods that can't reach it are replaced")
@click.option("--zone", metavar="NAME", help="the zone in which to create the new volume")
@KEEP
@UPDATE_TEMPLATE
@READ_ALL
@TRUST_TRACKING
@ANY_SECTOR_SIZE
@FORCE
@with_waivers(Waiver.ALLOW_STRANDING, Waiver.ALLOW_LOCAL_VOLUMES)
@with_dry_run
@NO_WAIT
def move(claim: str, cluster: ChosenCluster, dry_run: bool, output: str, wait: bool, **options: Any) -> None:
    """Move a claim's data to a new volume. The claim keeps its name, and its pods are paused once for the final comparison.

    Example: moorings volume move data-db-0 --class fast
    """
    from moorings_core.volumes.commands import verbs

    spec = given(storageClassName=options["storage_class"], size=options["size"], accessModes=list(options["modes"]))
    spec |= given(nodeName=options["node"], zone=options["zone"]) | _common(options)
    preview = cluster.preview(output)
    flags = {"dry_run": dry_run, "preview": preview, "wait": wait, "any_sector_size": options["allow_sector_size_change"]}
    cluster.run(lambda client: verbs.move(client, claim_key(claim, cluster.namespace), spec, waivers=options["waivers"], **flags))


@volume.command()
@click.argument("claim")
@with_cluster
@NAMESPACE
@click.option("--discard", is_flag=True, help="discard the writes since the move: the claim gets the data as it was then")
@KEEP
@UPDATE_TEMPLATE
@READ_ALL
@TRUST_TRACKING
@ANY_SECTOR_SIZE
@FORCE
@with_dry_run
@NO_WAIT
def back(claim: str, cluster: ChosenCluster, dry_run: bool, output: str, wait: bool, **options: Any) -> None:
    """Return a claim to the volume that it had before its last move, including the data written since.

    Example: moorings volume back data-db-0
    """
    from moorings_core.volumes.commands import verbs

    spec = given(discardChanges=options["discard"]) | _common(options)
    preview = cluster.preview(output)
    flags = {"dry_run": dry_run, "preview": preview, "wait": wait, "any_sector_size": options["allow_sector_size_change"]}
    cluster.run(lambda client: verbs.back(client, claim_key(claim, cluster.namespace), spec, **flags))


@volume.command()
@with_cluster
@namespace_option("the namespace of the moves")
@ALL_NAMESPACES
@OUTPUT
@unannounced
def moves(cluster: ChosenCluster, output: str) -> None:
    """List volume moves with their progress or the reason they are waiting, and the old volumes that are kept.

    Example: moorings volume moves -A
    """
    from moorings_core.volumes.commands import verbs

    scope = cluster.scope
    cluster.run(lambda client: verbs.show(client, scope, output))


@volume.command()
@click.argument("claim")
@with_cluster
@NAMESPACE
@with_dry_run
@click.option("--timeout", type=Seconds(), default=120.0, show_default=True, help="how long to wait for the move to stop")
def cancel(claim: str, cluster: ChosenCluster, dry_run: bool, output: str, timeout: float) -> None:
    """Cancel the move of a claim. If it has not switched yet, the claim keeps its volume and the new volume is deleted.

    Example: moorings volume cancel data-db-0
    """
    from moorings_core.volumes.commands import verbs

    preview = cluster.preview(output)
    cluster.run(lambda client: verbs.cancel(client, claim_key(claim, cluster.namespace), dry_run=dry_run, timeout=timeout, preview=preview))


@volume.command()
@click.argument("claim", required=False)
@with_cluster_options
@NAMESPACE
@click.option("--all", "every", is_flag=True, allow_from_autoenv=False, help="select all claims of the namespace")
@ALL_NAMESPACES
@with_dry_run
@click.option("--timeout", type=Seconds(), default=120.0, show_default=True, help="how long to wait for each deletion")
def forget(claim: str | None, cluster: ChosenCluster, every: bool, timeout: float, dry_run: bool, output: str) -> None:
    """Release the old volumes of a moved claim. They are deleted unless their reclaim policy is Retain.

    Example: moorings volume forget data-db-0
    """
    from moorings_core.swaps.storage import forgetting

    if every == (claim is not None):
        raise click.UsageError("name one claim, or give --all")
    if cluster.all_namespaces and not every:
        raise click.UsageError("-A needs --all, and can't be combined with a claim")
    scope = cluster.scope
    key = None if claim is None else claim_key(claim, cluster.namespace)
    preview = cluster.preview(output)
    cluster.run(lambda client: forgetting.forget(client, key, timeout, namespace=scope, dry_run=dry_run, preview=preview))


def _common(options: dict[str, Any]) -> dict[str, Any]:
    if options["read_all"] and options["trust_tracking"]:
        raise click.UsageError("give either --read-all or --trust-tracking")
    spec = given(keepSeconds=options["keep"], force=options["force"]) | template_choice(options["update_template"])
    return spec | {"readAll": not options["trust_tracking"]}
