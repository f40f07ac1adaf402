"""`moorings server`: the control plane."""

from __future__ import annotations

from pathlib import Path
from uuid import UUID

import click

from moorings_core.base import call_log
from moorings_core.base.log import setup_logging
from moorings_core.base.values.names import certificate_name
from moorings_core.clusters.restarts import code_stamp
from moorings_core.processes.server.main import Identity, run_server

from .options import EXISTING_FILE, LOG_LEVEL


@click.command()
@click.option("--config", "config_file", type=EXISTING_FILE, help="the cluster file")
@click.option(
    "--data",
    type=click.Path(file_okay=False, path_type=Path),
    default=Path("/var/lib/moorings/server"),
    show_default=True,
    help="the server's data directory",
)
@click.option("--advertise", required=True, help="the address at which nodes and pods reach this server")
@click.option("--bind", default="", help="the address to listen on; default: all")
@click.option(
    "--certificate-name",
    "names",
    multiple=True,
    type=certificate_name,
    metavar="NAME",
    help="an additional DNS name or address in the server's certificate; may be repeated",
)
@click.option("--cluster-uid", type=click.UUID, help="the UID of a new cluster, which its kube-system namespace gets; default: random")
@LOG_LEVEL
@click.option(
    "--cloud-call-log",
    type=click.Path(dir_okay=False, path_type=Path),
    help="append the operation, status and duration of each call to GCE or AWS to this file, up to 64 MiB",
)
def command(
    config_file: Path | None,
    data: Path,
    advertise: str,
    bind: str,
    log_level: str,
    names: tuple[str, ...] = (),
    cluster_uid: UUID | None = None,
    cloud_call_log: Path | None = None,
) -> None:
    """Run a control plane: store, API, controllers, scheduler. Example: moorings server --config cluster.yaml --advertise 192.0.2.10"""
    setup_logging(log_level)
    if cloud_call_log:
        call_log.enable(cloud_call_log)
    code_stamp.mark_this_process()
    run_server(config_file, data, advertise, bind, Identity(str(cluster_uid or ""), names))
