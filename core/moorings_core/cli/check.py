"""`moorings check`."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import click

from moorings_core.base.terminal.finding_output import Layout
from moorings_core.base.terminal.output import show
from moorings_core.base.terminal.progress import say
from moorings_core.base.terminal.signals import ended_by_signals
from moorings_core.health.check.results import CHECKS, Settings
from moorings_core.ports.findings import Verdict

from .cluster_options import ChosenCluster, with_cluster
from .option_types import WholeSeconds
from .options import TABLE_OUTPUT

MAX_NODES = 32
SECONDS = WholeSeconds(1, 3600)
LAYOUT = Layout(
    columns=("{area}", "{verdict}", "{text}"),
    keys={"name": "area", "result": "verdict", "detail": "text", "failures": "failures"},
    heading=("CHECK", "RESULT", "DETAIL"),
)


@click.command("check")
@with_cluster
@click.option("--image", default="", help="the busybox image for test pods; default: busybox:1.37, or the lab's own image in a lab")
@click.option("-n", "--namespace", default="", help="an existing namespace to work in; default: a temporary one")
@click.option("--only", multiple=True, type=click.Choice(CHECKS), help="run only this check; repeatable")
@click.option("--skip", multiple=True, type=click.Choice(CHECKS), help="skip this check; repeatable")
@click.option("--node", "nodes", multiple=True, help="probe this node, even if it is cordoned or tainted; repeatable")
@click.option("--max-nodes", type=click.IntRange(1, MAX_NODES), default=6, show_default=True, help="the maximum number of nodes to probe")
@click.option("--storage-class", "storage_classes", multiple=True, help="check only this class; repeatable")
@click.option("--from-here", is_flag=True, help="also reach the LoadBalancer and the Ingress from this machine")
@click.option("--timeout", type=SECONDS, default=120, show_default=True, help="seconds to wait for a pod, volume or load balancer")
@click.option("--settle", type=SECONDS, default=10, show_default=True, help="seconds to wait for traffic inside the cluster")
@TABLE_OUTPUT
def command(cluster: ChosenCluster, only: tuple[str, ...], skip: tuple[str, ...], output: str, **options: Any) -> None:
    """Test a cluster's network and storage with real pods.

    It works on any Kubernetes cluster, and deletes everything it creates. In a cloud it creates load balancers and disks, which are billed.

    Example: moorings check --context production --skip loadbalancer
    """
    from moorings_core.base.component_helpers.probe_pods import LAB_IMAGE
    from moorings_core.health.check.runner import run_checks

    settings = Settings(checks=frozenset(only or CHECKS) - set(skip), **options)
    if not settings.checks:
        raise click.UsageError("--only and --skip exclude every check")
    if len(settings.nodes) > MAX_NODES:
        raise click.UsageError(f"--node: at most {MAX_NODES} nodes in one run")
    if not settings.image and cluster.lab_name():  # also a lab without moorings' backends, which stores no cluster file
        settings = replace(settings, image=LAB_IMAGE)
    with ended_by_signals():
        results = cluster.run(lambda client: run_checks(client, settings, say))
    has_failed = any(result.is_error for result in results)
    has_observed = any(result.verdict is Verdict.OK and result.area.partition("/")[0] in CHECKS for result in results)
    if output == "json":
        show(output, {"ok": has_observed and not has_failed, "checks": LAYOUT.records(results)}, (), ())
    else:
        LAYOUT.show(results)
    if not has_failed and not has_observed:
        say("every check was skipped")
    if has_failed or not has_observed:
        raise SystemExit(1)
