"""`moorings swap storage`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from moorings_core.base.terminal.signals import ended_by_signals
from moorings_core.ports.losses import Waiver

from .cluster_options import ChosenCluster, unannounced, with_cluster
from .move_options import FORCE, GROW_VOLUMES, KEEP, NO_WAIT, TRUST_TRACKING, UPDATE_TEMPLATE, given, template_choice
from .plan_options import with_review, with_waivers
from .swap_options import PARAMETERS, parameter_patch, timeout_option

if TYPE_CHECKING:
    from moorings_core.base.terminal.plan_review import Review
    from moorings_core.client.http import HttpClient
    from moorings_core.swaps.backend_swap import Options


@click.command()
@click.argument("storage_class", metavar="CLASS")
@click.argument("backend", required=False)
@with_cluster
@click.option("--to-class", metavar="NAME", help="instead of BACKEND: move the volumes to another StorageClass, on any Kubernetes")
@UPDATE_TEMPLATE
@PARAMETERS
@KEEP
@TRUST_TRACKING
@GROW_VOLUMES
@FORCE
@with_waivers(Waiver.ALLOW_DATA_LOSS, Waiver.ALLOW_STRANDING, Waiver.ALLOW_LOCAL_VOLUMES, Waiver.SKIP_HEALTH_CHECK)
@with_review
@NO_WAIT
@timeout_option(60.0, "seconds to wait for the nodes to start the driver")
@unannounced
def storage(storage_class: str, backend: str | None, cluster: ChosenCluster, review: Review, **flags: Any) -> None:
    """Change the backend or parameters of a StorageClass, or leave it for another. Its volumes move one at a time while pods keep running.

    Example: moorings swap storage local btrfs -p poolSize=20Gi
    """
    if flags["to_class"] is not None:
        if backend is not None or flags["given"]:
            raise click.UsageError("--to-class takes neither a BACKEND nor parameters; name a lab with --name")
        _to_class(storage_class, cluster, review, flags)
        return
    if backend is None:
        raise click.UsageError("Missing argument 'BACKEND': name one, or give --to-class")
    if flags["update_template"] is not None:
        raise click.UsageError("--update-template and --keep-template need --to-class: with a BACKEND, the class keeps its name")
    from moorings_core.config.kubeconfig_choice import labs
    from moorings_core.swaps.backend_swap import waiver_options
    from moorings_core.swaps.storage import class_swap
    from moorings_core.swaps.swap_planning import accepted_swap

    parameters = parameter_patch(flags["given"])
    options: Options = {"force": flags["force"], "readAll": not flags["trust_tracking"]}
    options |= waiver_options(flags["waivers"])
    if flags["grow_volumes"]:
        options["growVolumes"] = True
    if flags["keep"] is not None:
        options["keepSeconds"] = flags["keep"]

    async def work(client: HttpClient) -> None:
        spec = await class_swap.swap_spec(client, storage_class, backend, parameters, options)
        spec["timeoutSeconds"] = flags["timeout"]
        if lab := cluster.lab_name():
            spec["parameters"] = await labs(lab).prepare_storage(lab, backend, spec["parameters"], dry_run=review.dry_run)
        if step := await accepted_swap(client, spec, review, lab):
            await class_swap.swap_class(client, step.spec, review.report, wait=flags["wait"], shown=step.notes)

    with ended_by_signals():
        cluster.run(work)


def _to_class(old: str, cluster: ChosenCluster, review: Review, flags: dict[str, Any]) -> None:
    from moorings_core.volumes.commands.class_change import change_class

    spec = given(storageClassName=flags["to_class"], keepSeconds=flags["keep"], force=flags["force"])
    spec |= template_choice(flags["update_template"]) | {"readAll": not flags["trust_tracking"]}
    where = cluster.preview()
    options = {"waivers": flags["waivers"], "grows": flags["grow_volumes"], "wait": flags["wait"]}
    cluster.run(lambda client: change_class(client, old, spec, where, review, **options))
