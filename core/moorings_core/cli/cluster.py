"""`moorings cluster status`: servers, store, nodes, certificates and backups of a running cluster, from the API alone."""

from __future__ import annotations

import json
import sys
from functools import partial
from pathlib import Path

import click

from moorings_core.compatibility.moved_modules import names_moved_to
from moorings_core.config.kubeconfig_choice import lab_names, labs
from moorings_core.operations.admin_client import with_client
from moorings_core.operations.status.cluster_findings import Finding
from moorings_core.operations.status.cluster_status import cluster_status

from . import cluster_lifecycle
from .admin_connection import KUBECONFIG
from .cluster_options import LAB_ARGUMENT, LAB_OPTION, one_of
from .host_options import is_given
from .options import TEXT_OUTPUT


@click.group()
def command() -> None:
    """Create, upgrade or delete a cluster, or show its status.

    Example: moorings cluster create -f metal.yaml
    """


for verb in (cluster_lifecycle.create, cluster_lifecycle.upgrade, cluster_lifecycle.delete, cluster_lifecycle.bundle):
    command.add_command(verb)


@command.command()
@LAB_ARGUMENT
@LAB_OPTION
@KUBECONFIG
@TEXT_OUTPUT
def status(kubeconfig: Path, output: str, lab: str | None = None, name: str | None = None) -> None:
    """Show a cluster's problems and the commands that fix them. The exit code is 1 if there are problems.

    Without --name or --kubeconfig, it reads the cluster of the server on this host, or else the default lab.

    Example: moorings cluster status
    """
    lab = one_of(lab, name)
    is_lab = not is_given("kubeconfig") and (lab is not None or (not kubeconfig.exists() and bool(lab_names())))
    if is_lab:
        kubeconfig = labs(lab).kubeconfig(lab)
    report(with_client(kubeconfig, partial(cluster_status, is_lab=is_lab)), output)


def report(found: list[Finding], output: str) -> None:
    """Print findings and exit, with 1 if any has advice."""
    if output == "json":
        click.echo(json.dumps([finding._asdict() for finding in found], indent=2))
    else:
        for finding in found:
            click.echo(
                f"{'!' if finding.advice else ' '} {finding.area:14}{finding.text}" + f"\n{'':16}-> {finding.advice}" * bool(finding.advice)
            )
    sys.exit(1 if any(finding.advice for finding in found) else 0)


__getattr__ = names_moved_to("moorings_core.operations.status.cluster_status")
