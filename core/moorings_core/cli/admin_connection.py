"""How verbs for clusters on hosts reach the API: by the administrator's kubeconfig on a server, or by another one."""

from __future__ import annotations

from pathlib import Path

import click

from moorings_core.config import installation

from .cluster_options import Default, choosing_cluster

KUBECONFIG = click.option(
    "--kubeconfig",
    type=click.Path(dir_okay=False, path_type=Path),
    default=installation.SERVER_DATA / installation.ADMIN_KUBECONFIG,
    help="an administrator's kubeconfig; default: $KUBECONFIG, or that of the server on this host",
)
with_server = choosing_cluster(Default.SERVER, KUBECONFIG)
