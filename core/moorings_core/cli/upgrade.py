"""`moorings upgrade plan`: holds a running cluster against the installed release, and changes nothing."""

from __future__ import annotations

from functools import partial
from pathlib import Path

import click

from moorings_core.operations.admin_client import with_client
from moorings_core.operations.status.upgrade_plan import upgrade_plan

from .admin_connection import KUBECONFIG
from .cluster import report
from .host_options import DATA
from .options import TEXT_OUTPUT


@click.group()
def command() -> None:
    """Prepare an upgrade to this release. Example: moorings upgrade plan"""


@command.command()
@KUBECONFIG
@DATA
@TEXT_OUTPUT
def plan(kubeconfig: Path, data: Path, output: str) -> None:
    """Show what an upgrade would change and what blocks it. The exit code is 1 if anything blocks it.

    Run it on a server after installing the new package and before restarting anything.

    Example: moorings upgrade plan
    """
    report(with_client(kubeconfig, partial(upgrade_plan, data)), output)
