"""How verbs for clusters on hosts reach the API: by the administrator's kubeconfig on a server, or by another one."""

from __future__ import annotations

from pathlib import Path

import click

from moorings_core.compatibility.moved_modules import names_moved_to
from moorings_core.config import installation

from .host_options import unless_given

KUBECONFIG = click.option(
    "--kubeconfig",
    type=click.Path(dir_okay=False, path_type=Path),
    default=installation.SERVER_DATA / installation.ADMIN_KUBECONFIG,
    callback=unless_given(installation.admin_kubeconfig),
    help="an administrator's kubeconfig; default: the kubeconfig of the server on this host",
)


__getattr__ = names_moved_to("moorings_core.operations.admin_client")
