"""`moorings apply`: makes a running cluster what its cluster file says."""

from __future__ import annotations

import asyncio
from pathlib import Path

import click

from moorings_core.cli.move_options import FORCE, KEEP, NO_WAIT, TRUST_TRACKING, given
from moorings_core.cli.options import DRY_RUN
from moorings_labs.bundled.bundled_files import ClusterFile

from .connection import KUBECONFIG, hosts_kubeconfig
from .lab_argument import with_lab_argument


@click.command()
@click.option("-f", "--file", "file", type=ClusterFile(), required=True, help="the cluster file, - for standard input")
@with_lab_argument
@DRY_RUN
@FORCE
@KEEP
@TRUST_TRACKING
@NO_WAIT
@click.option("--timeout", default=60.0, show_default=True, help="timeout of each step but the moves of volumes, in seconds")
@KUBECONFIG
def apply(
    file: Path,
    name: str | None,
    dry_run: bool,
    force: bool,
    keep: int | None,
    wait: bool,
    timeout: float,
    kubeconfig_file: Path | None,
    trust_tracking: bool,
) -> None:
    """Make a running cluster what a cluster file says. It shows first what changes live, what restarts, and what can't change.

    Where anything can't, nothing does. Backends that `moorings swap` has changed follow the file, too.

    Example: moorings apply -f cluster.yaml --dry-run
    """
    from moorings_core.config import read
    from moorings_labs import apply_file
    from moorings_labs.apply_changes import ApplyOptions

    text, options = read(file), ApplyOptions(timeout, given(force=force, keepSeconds=keep) | {"readAll": not trust_tracking}, wait, dry_run)
    if kubeconfig_file := hosts_kubeconfig(name, kubeconfig_file):
        asyncio.run(apply_file.to_hosts(kubeconfig_file, text, str(file), options))
    else:
        asyncio.run(apply_file.to_lab(name, text, str(file), options))
