"""`moorings explore`: the options and the output of a search."""

from __future__ import annotations

import json
import os
import secrets
import sys
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stdout
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorings_core.cli.cluster_file_argument import ClusterFile
from moorings_core.cli.option_types import Seconds
from moorings_core.cli.options import TEXT_OUTPUT

from .kubernetes_option import KUBERNETES

if TYPE_CHECKING:
    from moorings_labs.explore.results import Report

STDOUT = 1
STDERR = 2
WEEK = 7 * 86400
FILE = click.Path(dir_okay=False, path_type=Path)


def _durations(context: click.Context, parameter: click.Parameter, text: str | None) -> tuple[float, ...]:
    return () if text is None else tuple(Seconds(0, WEEK).convert(word.strip(), parameter, context) for word in text.split(","))


@click.command()
@click.option("-f", "--file", type=ClusterFile(), help="cluster file, `-` for standard input, or an example; default: as for `up`")
@click.option("--check", "checks", type=FILE, help="a Python file with your workloads, checks and steps")
@click.option("--for", "seconds", type=Seconds(0, WEEK), default="10m", show_default=True, help="begin no round after this time")
@click.option("--rounds", type=click.IntRange(1), help="end after so many rounds, so that a seed tries the same on a faster machine")
@click.option("--seed", type=click.IntRange(0, 2**63), help="draw the same steps as an earlier search; default: a new one")
@click.option("--only", multiple=True, metavar="KIND", help="draw only these kinds or groups of steps; can be repeated")
@click.option("--skip", multiple=True, metavar="KIND", help="leave out these kinds or groups of steps; can be repeated")
@click.option("--target", "targets", multiple=True, metavar="PATTERN", help="aim only at targets such as sts/db or node-*; can be repeated")
@click.option("--durations", callback=_durations, metavar="TIMES", help="how long steps last, such as 2s,30s,90s; default: 1s to 45s")
@click.option("--keep-going", is_flag=True, help="go on after a finding, to look for other broken promises")
@click.option("--ignore", multiple=True, metavar="JUDGE", help="turn a built-in judge or one of your checks off; can be repeated")
@click.option("--recovery", type=Seconds(1, 3600), default="60s", show_default=True, help="how long the lab may take to recover")
@click.option("--shrink-for", type=Seconds(0, WEEK), default="10m", show_default=True, help="stop shrinking a finding after this time")
@click.option("--repeat", type=click.IntRange(0, 100), default=5, show_default=True, help="how often to replay the shrunk finding")
@click.option("--results", type=click.Path(file_okay=False, path_type=Path), help="where findings are saved; default: here")
@click.option("--junit", type=FILE, help="also write the result to this file as JUnit XML")
@KUBERNETES
@TEXT_OUTPUT
def explore(
    file: Path | None,
    checks: Path | None,
    seconds: float,
    rounds: int | None,
    seed: int | None,
    only: tuple[str, ...],
    skip: tuple[str, ...],
    targets: tuple[str, ...],
    ignore: tuple[str, ...],
    recovery: float,
    shrink_for: float,
    repeat: int,
    results: Path | None,
    junit: Path | None,
    output: str,
    durations: tuple[float, ...] = (),
    keep_going: bool = False,
    kubernetes: str | None = None,
) -> None:
    """Search for faults and operations that break your application or the cluster, and shrink a finding to a short test.

    It creates and removes its own labs. Exit code 1: a finding; 3: the machine was too overloaded to tell, or a checker gave up.

    Example: moorings explore -f cluster.yaml --check checks.py --for 20m --seed 7
    """
    from moorings_labs.rootless import entry

    entry.join()  # only a process without threads can
    from moorings_core.base.terminal.output import printable
    from moorings_core.base.terminal.progress import say
    from moorings_core.base.terminal.signals import ended_by_signals
    from moorings_labs.explore import reporting
    from moorings_labs.explore.catalog import Restriction, split_names
    from moorings_labs.explore.results import Report, Settings
    from moorings_labs.explore.search import Search

    report = Report(secrets.randbelow(1_000_000) if seed is None else seed)
    if junit:
        junit.parent.mkdir(parents=True, exist_ok=True)
        junit.write_text("")  # fails before a lab starts, and leaves no earlier result to a search that is killed
    try:
        settings = Settings(
            cluster=_cluster(file, kubernetes),
            checks=checks,
            seed=report.seed,
            seconds=seconds,
            results=results or Path(),
            restriction=Restriction(split_names(only), split_names(skip), split_names(targets)),
            ignore=split_names(ignore),
            recovery=recovery,
            shrink_seconds=shrink_for,
            repeats=repeat,
            max_rounds=rounds,
            durations=durations,
            keeps_going=keep_going,
        )
        with ended_by_signals(), _stdout_on_stderr():
            Search(settings, report, lambda text: say("\n".join(map(printable, text.splitlines())))).run()
    except BaseException as error:
        report.error = str(error) or "interrupted"
        raise
    finally:
        _show(report, output, junit)
    sys.exit(reporting.exit_code(report))


@contextmanager
def _stdout_on_stderr() -> Iterator[None]:
    """Checks and the programs that they start may print, and standard output is for the result."""
    saved = os.dup(STDOUT)
    os.dup2(STDERR, STDOUT)
    try:
        with redirect_stdout(sys.stderr):
            yield
    finally:
        os.dup2(saved, STDOUT)
        os.close(saved)


def _cluster(file: Path | None, kubernetes: str | None) -> Path | str:
    from moorings_core.config import lab_kubernetes, read
    from moorings_core.config.lab_manifests import with_absolute_manifests

    if kubernetes is not None:
        return lab_kubernetes.with_version(with_absolute_manifests(read(file), file) if file else "", kubernetes, str(file))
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
