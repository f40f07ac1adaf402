"""`moorings dashboard`: a live page of a lab."""

from __future__ import annotations

import asyncio
from contextlib import suppress

import click

from moorings_core.base.terminal.signals import ended_by_signals
from moorings_core.cli.cluster_options import ChosenCluster, unannounced, with_cluster


@click.command()
@with_cluster
@click.option("--port", type=click.IntRange(0, 65535), default=0, help="the port on 127.0.0.1; default: a free one")
@unannounced
def dashboard(cluster: ChosenCluster, port: int) -> None:
    """Serve a read-only live page of a lab on loopback until Ctrl-C, and print its URL. Example: moorings dashboard --port 8001"""
    from moorings_core.base.log import setup_logging
    from moorings_labs.lab import find_lab
    from moorings_labs.picture import dashboard_server

    lab = find_lab(cluster.required_lab())
    setup_logging("ERROR")  # the page reports failed watches
    with ended_by_signals(), suppress(KeyboardInterrupt):
        asyncio.run(dashboard_server.serve(lab, port, click.echo))
