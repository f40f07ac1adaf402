"""`moorings cis`: checks the security of a running cluster, in the manner of kube-bench."""

from __future__ import annotations

import json
import sys
from functools import partial
from pathlib import Path

import click

from moorings_core.compatibility.moved_modules import names_moved_to
from moorings_core.operations.cis.rows import check_all

from .admin_connection import with_server
from .cluster_options import LAB_ARGUMENT, ChosenCluster
from .host_options import DATA
from .options import TEXT_OUTPUT


@click.command()
@LAB_ARGUMENT
@with_server
@DATA
@TEXT_OUTPUT
def command(cluster: ChosenCluster, data: Path, output: str) -> None:
    """Check the security of a running cluster without changing it. The exit code is 1 if a check fails.

    Example: moorings cis
    """
    rows = cluster.run(partial(check_all, data))
    if output == "json":
        click.echo(json.dumps([row._asdict() for row in rows], indent=2))
    else:
        click.echo("\n".join(f"{row.result} {row.number:2} {row.name:20}{row.text}" for row in rows))
    sys.exit(1 if any(row.result == "FAIL" for row in rows) else 0)


__getattr__ = names_moved_to("moorings_core.operations.cis.rows")
