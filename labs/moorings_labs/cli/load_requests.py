"""The options and the report of `moorings traffic`."""

from __future__ import annotations

import sys
import time
from contextlib import suppress
from dataclasses import asdict
from typing import TYPE_CHECKING, Any

import click

from moorings_core.cli.cluster_options import ChosenCluster, Verb

from .instrument_options import NAMESPACE, hide_warnings, seconds

if TYPE_CHECKING:
    from moorings_labs.instruments.loads.report import Report

POLL_SECONDS = 0.5
FAILURES_SHOWN = 10
OPTIONS = (
    click.option("--from", "--source", "source", metavar="SOURCE", help="the node, host, router or pod that sends requests"),
    click.option("--rate", default=100.0, show_default=True, help="requests per second"),
    click.option(
        "--duration",
        default="10s",
        show_default=True,
        callback=seconds,
        metavar="DURATION",
        help="how long to send requests; Ctrl-C stops earlier",
    ),
    click.option("--timeout", default="2s", show_default=True, callback=seconds, metavar="DURATION", help="the timeout per request"),
    click.option(
        "--wait",
        default="30s",
        show_default=True,
        callback=seconds,
        metavar="DURATION",
        help="how long to wait for the first response; 0: do not wait",
    ),
    click.option("--keep-alive", is_flag=True, help="reuse HTTP connections and UDP sockets"),
    click.option("-H", "--header", "headers", multiple=True, metavar="NAME:VALUE", help="a header to add to HTTP requests"),
    click.option("--payload", default="", help="the data to send; HTTP requests then use POST"),
    click.option("--expect", default="", help="text that each response must contain"),
    NAMESPACE,
)


def with_options(verb: Verb) -> Verb:
    """Give a verb the keyword arguments of `run`."""
    for option in reversed(OPTIONS):
        verb = option(verb)
    return verb


def run(
    url: str, cluster: ChosenCluster, output: str, *, source: str | None, duration: float, headers: tuple[str, ...], **options: Any
) -> None:
    """Send, print the report, and exit with 1 if a request failed or the rate was not held. options: those of `Cluster.load`."""
    from moorings_core.base.terminal.signals import ended_by_signals
    from moorings_labs.cluster import Cluster

    if not source:
        raise click.UsageError("specify the source of the requests: --from NODE, HOST or pod/NAME")
    if not all(":" in header for header in headers):
        raise click.BadParameter("write NAME:VALUE", param_hint="--header")
    if not duration:
        raise click.BadParameter("it must be more than 0", param_hint="--duration")
    fields = {key: value.strip() for key, value in (header.split(":", 1) for header in headers)}
    hide_warnings()
    lab = Cluster(cluster.required_lab())
    with (
        ended_by_signals(),
        lab.load(url, source, headers=fields, namespace=cluster.namespace, **options) as load,
        suppress(KeyboardInterrupt),
    ):
        click.echo(f"sending from {source} to {load.address}", err=True)
        while (rest := duration - load.report.seconds) > 0:
            time.sleep(min(rest, POLL_SECONDS))
    _show(load.report, output)
    if load.failed or not load.report.answered or not load.held_rate:
        sys.exit(1)


def _show(report: Report, output: str) -> None:
    from moorings_core.base.terminal.output import show

    if output not in ("json", "yaml"):
        failures = report.failures if output == "wide" else report.failures[:FAILURES_SHOWN]
        rest = [f"and {report.failed - len(failures)} more"] if report.failed > len(failures) else []
        click.echo("\n".join(map(str, [*failures, *rest, report])))
        return
    document: dict[str, object] = {
        "seconds": report.seconds,
        "sent": report.sent,
        "answered": report.answered,
        "failed": report.failed,
        "skipped": report.skipped,
        "retransmits": report.retransmits,
        "longestGap": report.longest_gap,
        "longestLag": report.longest_lag,
        "latency": {f"p{percentile}": report.latency(percentile) for percentile in (50, 90, 99, 100) if report.answered},
        "causes": dict(report.causes),
        "failures": [asdict(failure) for failure in report.failures],
    }
    show(output, document, [], [])
