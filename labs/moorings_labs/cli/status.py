"""`moorings status`: the nodes of a lab."""

from __future__ import annotations

import asyncio

import click

from moorings_core.cli.cluster_options import ChosenCluster, unannounced, with_cluster
from moorings_core.cli.options import OUTPUT


@click.command()
@with_cluster
@OUTPUT
@unannounced
def status(cluster: ChosenCluster, output: str) -> None:
    """Show the nodes and faults of a lab. Example: moorings status -o json"""
    from moorings_core.base.terminal.output import show
    from moorings_core.base.terminal.progress import say
    from moorings_labs.egress import control as egress
    from moorings_labs.faults import listing
    from moorings_labs.lab import find_lab
    from moorings_labs.lifecycle import lab_status

    lab = find_lab(cluster.required_lab())
    rows = asyncio.run(lab_status.status(lab, count_pods=output in ("wide", "json", "yaml")))
    if output == "name":
        rows = [row for row in rows if row["roles"] != lab_status.SIMULATED_ROLE]  # these are given to verbs for machines
    columns = ["name", "roles", "power", "ready", "address", *(["pods", "pid"] if output == "wide" else [])]
    faults = listing.faults_of(lab)
    show(output, {"name": lab.state.name, "nodes": rows, "faults": list(map(listing.document, faults))}, rows, columns)
    if faults and output in ("table", "wide"):
        click.echo()
        show(output, {}, list(map(listing.row, faults)), listing.WIDE_COLUMNS if output == "wide" else listing.COLUMNS)
    affected = {node for fault in faults for node in fault.nodes}
    if output in ("table", "wide") and (advice := lab_status.power_advice(lab, affected)):
        say(advice)
    for problem in listing.problems(lab):
        say(f"warning: {problem}")
    if egress.condition(lab.layout) == egress.DOWN:
        say(f"warning: the lab's egress is down: `moorings logs {lab.state.name}/egress`, then `moorings up {lab.state.name}`")
