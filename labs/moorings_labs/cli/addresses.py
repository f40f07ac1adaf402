"""`moorings addresses`: the interfaces of a lab, or of one that a file would give."""

from __future__ import annotations

from pathlib import Path

import click

from moorings_core.cli.cluster_file_argument import ClusterFile
from moorings_core.cli.cluster_options import ChosenCluster, unannounced, with_cluster
from moorings_core.cli.options import OUTPUT


@click.command()
@click.option(
    "-f",
    "--file",
    "file",
    type=ClusterFile(),
    help="show the addresses that `up` would assign for this cluster file, without creating a lab",
)
@with_cluster
@OUTPUT
@unannounced
def addresses(file: Path | None, cluster: ChosenCluster, output: str) -> None:
    """Show the addresses of a lab's nodes, hosts and routers. Example: moorings addresses -f two-racks"""
    from moorings_core.base.terminal.output import Row, show
    from moorings_core.base.terminal.progress import say
    from moorings_core.config import load_text, read_valid
    from moorings_labs import layout
    from moorings_labs.lab import find_lab
    from moorings_labs.lifecycle import preflight
    from moorings_labs.networking import network
    from moorings_labs.topology import derivation, listing

    config = load_text(read_valid(file) if file else "", str(file))
    name = config.name if file and not cluster.is_explicit else cluster.required_lab()  # as `up` names its lab
    if file and layout.load(name) is None:
        topology = derivation.derive(preflight.choose(name, config, network.used()), config)
    else:
        topology = find_lab(name).topology
        if file:
            say(f"lab {name} exists, and keeps these addresses")
    entries = listing.interfaces(topology)
    rows: list[Row] = [
        {**entry._asdict(), "name": entry.device, "addresses": " ".join(entry.addresses), "asn": entry.asn or ""} for entry in entries
    ]
    show(output, {"range": topology.block, "interfaces": [entry._asdict() for entry in entries]}, rows, listing.Entry._fields)
