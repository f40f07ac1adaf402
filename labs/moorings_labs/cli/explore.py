"""`moorings explore`: the options and the output of a search."""

from __future__ import annotations

import json
import secrets
import sys
from contextlib import redirect_stdout
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorings_core.cli.cluster_file_argument import ClusterFile
from moorings_core.cli.option_types import Seconds
from moorings_core.cli.options import TEXT_OUTPUT

if TYPE_CHECKING:
    from moorings_labs.explore.results import Report

WEEK = 7 * 86400
FILE = click.Path(dir_okay=False, path_type=Path)


def _names(context: click.Context, parameter: click.Parameter, values: tuple[str, ...]) -> list[str]:
    return [name.strip() for value in values for name in value.split(",")]


@click.command()
@click.option("-f", "--file", type=ClusterFile(), help="cluster file, `-` for standard input, or an example; default: as for `up`")
@click.option("--check", "checks", type=FILE, help="a Python file with your workloads, checks and steps")
@click.option("--for", "seconds", type=Seconds(0, WEEK), default="10m", show_default=True, help="begin no round after this time")
@click.option("--seed", type=click.IntRange(0, 2**63), help="draw the same steps as an earlier search; default: a new one")
@click.option("--only", multiple=True, metavar="KIND", callback=_names, help="draw only these kinds or groups of steps; can be repeated")
@click.option("--skip", multiple=True, metavar="KIND", callback=_names, help="leave out these kinds or groups of steps; can be repeated")
@click.option("--target", "targets", multiple=True, metavar="PATTERN", help="aim only at targets such as sts/db or node-*; can be repeated")
@click.option("--ignore", multiple=True, metavar="JUDGE", callback=_names, help="turn a built-in judge off; can be repeated")
@click.option("--recovery", type=Seconds(1, 3600), default="60s", show_default=True, help="how long the lab may take to recover")
@click.option("--shrink-for", type=Seconds(0, WEEK), default="10m", show_default=True, help="stop shrinking a finding after this time")
@click.option("--repeat", type=click.IntRange(0, 100), default=5, show_default=True, help="how often to replay the shrunk finding")
@click.option("--results", type=click.Path(file_okay=False, path_type=Path), default=".", help="where a finding's test and folder go")
@click.option("--junit", type=FILE, help="also write the result to this file as JUnit XML")
@TEXT_OUTPUT
def explore(
    file: Path | None,
    checks: Path | None,
    seconds: float,
    seed: int | None,
    only: list[str],
    skip: list[str],
    targets: tuple[str, ...],
    ignore: list[str],
    recovery: float,
    shrink_for: float,
    repeat: int,
    results: Path,
    junit: Path | None,
    output: str,
) -> None:
    """Search for faults and operations that break your application or the cluster, and shrink a finding to a short test.

    It creates and removes its own labs. Exit code 1: a finding; 3: the machine was too overloaded to tell.

    Example: moorings explore -f cluster.yaml --check checks.py --for 20m --seed 7
    """
    from moorings_labs.rootless import entry

    entry.join()  # only a process without threads can
    from moorings_core.terminal.output import printable
    from moorings_core.terminal.progress import say
    from moorings_core.terminal.signals import ended_by_signals
    from moorings_labs.explore import reporting
    from moorings_labs.explore.catalog import Restriction
    from moorings_labs.explore.results import Settings
    from moorings_labs.explore.search import Search

    seed = secrets.randbelow(1_000_000) if seed is None else seed
    restriction = Restriction(only, skip, targets)
    settings = Settings(_cluster(file), checks, seed, seconds, results, restriction, ignore, recovery, shrink_for, repeat)
    search = Search(settings, lambda line: say("\n".join(map(printable, line.splitlines()))))
    if junit:
        junit.parent.mkdir(parents=True, exist_ok=True)
        junit.write_text("")  # fails before a lab starts, and leaves no earlier result to a search that is killed
    try:
        with ended_by_signals(), redirect_stdout(sys.stderr):  # checks may print
            search.run()
    finally:
        _show(search.report, output, junit)
    sys.exit(reporting.exit_code(search.report))


def _cluster(file: Path | None) -> Path | str:
    from moorings_core.config import read
    from moorings_core.config.lab_manifests import with_absolute_manifests

    if file is None:
        return ""
    return with_absolute_manifests(read(file), file) if file == Path("-") else file


def _show(report: Report, output: str, junit: Path | None) -> None:
    from moorings_labs.explore import reporting

    if junit:
        junit.write_text(reporting.junit(report), encoding="utf-8")
    if output == "json":
        click.echo(json.dumps(reporting.document(report), indent=2))
    elif report.rounds:
        click.echo(reporting.text(report))
