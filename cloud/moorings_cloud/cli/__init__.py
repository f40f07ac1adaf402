"""`moorings cloud`: what the cluster has in its cloud, and what the controllers would do there. Only click is imported until a verb runs.

`session` connects to the cluster and its cloud, `verbs` does the work, `output` prints.
`standalone` is `moorings cloud run`.
"""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorings_core.base.entry_points import entry_points
from moorings_core.base.terminal.plan_review import announce
from moorings_core.cli.cluster_options import ChosenCluster, unannounced, user_kubeconfig, with_cluster
from moorings_core.cli.options import DRY_RUN, EXISTING_FILE, LOG_LEVEL, STATUS_ADDRESS, TABLE_OUTPUT, Group

if TYPE_CHECKING:
    from moorings_cloud.engine.permissions import Role

CONFIG = click.option("--config", type=EXISTING_FILE, help="a cluster file with a `cloud` section; default: the cluster's stored file")


def _guarded_kubeconfig(cluster: ChosenCluster) -> Path:
    """A deleted cluster needs no kubeconfig, and even one without a current context may lead to a running cluster."""
    from moorings_core.config.kubeconfig_choice import server_kubeconfig

    if cluster.is_explicit:
        return replace(cluster, must_announce=False).kubeconfig()
    own = user_kubeconfig()
    return own if os.environ.get("KUBECONFIG") or own.exists() else server_kubeconfig() or own


@click.group(cls=Group)
def cloud() -> None:
    """Show and change the cluster's cloud resources: load balancers, routes, quotas and orphaned resources.

    Example: moorings cloud status
    """


for _entry in entry_points("moorings.subcommand.cloud").values():
    cloud.add_command(_entry.load())


@cloud.command()
@with_cluster
@CONFIG
@TABLE_OUTPUT
@unannounced
def plan(cluster: ChosenCluster, config: Path | None, output: str) -> None:
    """Show what would be created, changed and deleted in the cloud, and why. Changes nothing.

    Example: moorings cloud plan --config cloud.yaml
    """
    import asyncio

    from . import output as show
    from . import verbs

    show.plan(asyncio.run(verbs.plan(cluster.kubeconfig(), config)), cluster.preview(output))


@cloud.command()
@with_cluster
@CONFIG
@TABLE_OUTPUT
@DRY_RUN
def apply(cluster: ChosenCluster, config: Path | None, output: str, dry_run: bool = False) -> None:
    """Make the changes that `plan` shows, and print them. The exit code is 1 if a change failed.

    A running server or `moorings cloud run` makes these changes automatically. `apply` makes them now, without waiting for the next retry.

    Example: moorings cloud apply --dry-run
    """
    import asyncio

    from . import output as show
    from . import verbs

    if dry_run:
        show.plan(asyncio.run(verbs.plan(cluster.kubeconfig(), config)), cluster.preview(output))
        return
    due, left = asyncio.run(verbs.apply(cluster.kubeconfig(), config))
    show.apply(due, left, output)
    raise SystemExit(1 if left.steps or left.problems else 0)


@cloud.command()
@with_cluster
@CONFIG
@click.option("--delete", is_flag=True, help="delete the resources instead of only listing them")
@click.option(
    "--cluster",
    "uid",
    default="",
    metavar="UID",
    allow_from_autoenv=False,
    help="select all resources with the owner tag of this deleted cluster; needs --config",
)
@TABLE_OUTPUT
@click.option("--delete-disks", is_flag=True, help="with --cluster and --delete: also delete its disks and snapshots, with their data")
@DRY_RUN
@click.option(
    "--force", is_flag=True, help="with --cluster: continue even if the kubeconfig's cluster is unreachable, so its UID can't be checked"
)
def sweep(
    cluster: ChosenCluster,
    config: Path | None,
    delete: bool,
    uid: str,
    output: str,
    delete_disks: bool = False,
    dry_run: bool = False,
    force: bool = False,
) -> None:
    """List orphaned resources and their age. These have the cluster's owner tag, but their Service no longer exists.

    Example: moorings cloud sweep --delete
    """
    import asyncio

    from . import output as show
    from . import running_cluster, verbs

    if not uid and click.get_current_context().get_parameter_source("uid") is click.core.ParameterSource.COMMANDLINE:
        raise click.UsageError("--cluster is empty: give the UID of the former cluster's namespace kube-system")
    if uid and config is None:
        raise click.UsageError("--cluster needs --config, which names the cloud of the deleted cluster")
    if delete_disks and not (uid and delete):
        raise click.UsageError("--delete-disks needs --cluster and --delete")
    if uid and delete:
        asyncio.run(running_cluster.refuse_running(_guarded_kubeconfig(cluster), uid, force=force))
    only_reads = dry_run or not delete
    if uid and config:
        preview = announce(f"deleted cluster {uid}", dry_run=dry_run, output=output)
        found = asyncio.run(verbs.sweep_cluster(config, uid, delete=not only_reads, delete_disks=delete_disks))
    else:
        preview = cluster.preview(output)
        found = asyncio.run(verbs.sweep(cluster.kubeconfig(), config, delete=not only_reads))
    if dry_run:
        show.sweep_plan(found, preview, delete=delete)
    else:
        show.sweep(found, output)
    raise SystemExit(1 if found.errors else 0)


@cloud.command()
@with_cluster
@CONFIG
@TABLE_OUTPUT
def status(cluster: ChosenCluster, config: Path | None, output: str) -> None:
    """Show load balancers and their addresses, nodes and their machines, and the remaining quotas. Example: moorings cloud status"""
    import asyncio

    from . import output as show
    from . import verbs

    show.status(asyncio.run(verbs.status(cluster.kubeconfig(), config)), output)


@cloud.command()
@click.argument("name", metavar="CLOUD", type=click.Choice(["aws", "gce"]))
@click.option(
    "--role",
    type=click.Choice(["creator", "server"]),
    default="server",
    show_default=True,
    help="whose permissions to print: the user who runs `moorings cluster` (creator), or the server machines (server)",
)
def permissions(name: str, role: Role) -> None:
    """Print the permissions that moorings needs in a cloud (aws or gce), as a file for the cloud's CLI. Nodes need no permissions.

    Example: moorings cloud permissions aws --role creator > policy.json
    """
    from moorings_cloud.engine.permissions import permissions_of

    click.echo(permissions_of(name).policy(role))


@cloud.command()
@click.option("--kubeconfig", type=EXISTING_FILE, help="the cluster's kubeconfig; default: the pod's service account")
@click.option("--config", type=EXISTING_FILE, required=True, help="a cluster file with a `cloud` section")
@click.option(
    "--leader-elect/--no-leader-elect", default=True, show_default=True, help="use leader election, so that only one replica is active"
)
@LOG_LEVEL
@STATUS_ADDRESS
def run(kubeconfig: Path | None, config: Path, leader_elect: bool, log_level: str, status_address: str = "") -> None:
    """Run the cloud's controllers for any Kubernetes cluster, in place of upstream's cloud-controller-manager, until SIGTERM.

    Example: moorings cloud run --kubeconfig admin.conf --config cloud.yaml
    """
    import asyncio

    from moorings_core.base.log import setup_logging
    from moorings_core.base.supervise import until_stopped

    from .standalone import serve

    setup_logging(log_level)
    asyncio.run(until_stopped(serve(kubeconfig, config, elect=leader_elect, status_address=status_address)))


@cloud.command()
@click.option("--kubeconfig", type=EXISTING_FILE, help="the cluster's kubeconfig; default: the pod's service account")
@click.option("--node-name", required=True, help="the name of this machine's Node")
@click.option(
    "--run", "directory", type=click.Path(path_type=Path), default="/run/moorings-speaker", show_default=True, help="directory for sockets"
)
@STATUS_ADDRESS
def speaker(kubeconfig: Path | None, node_name: str, directory: Path, status_address: str) -> None:
    """Announce the load balancer addresses of `metal` from this node, in a cluster with the Helm chart, until SIGTERM.

    Example: moorings cloud speaker --node-name node-1
    """
    import asyncio

    from moorings_core.base.log import setup_logging
    from moorings_core.base.supervise import until_stopped
    from moorings_core.processes.standalone.node import Host, serve_node

    from .speaker import CloudPort

    setup_logging("INFO")
    asyncio.run(until_stopped(serve_node(kubeconfig, Host(node_name, directory, directory), CloudPort(), status_address)))
