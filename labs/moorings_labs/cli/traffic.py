"""`moorings traffic`: requests to a URL."""

from __future__ import annotations

from typing import Any

import click

from moorings_core.cli.cluster_options import ChosenCluster, with_cluster
from moorings_core.cli.options import OUTPUT

from . import load_requests


@click.command()
@click.argument("url")
@with_cluster
@OUTPUT
@load_requests.with_options
def traffic(url: str, cluster: ChosenCluster, output: str, **options: Any) -> None:
    """Send requests to a URL at a fixed rate, and count the failures.

    A URL begins with http://, https://, tcp://, udp://, echo:// or dns://.
    The exit code is 1 if a request failed, none was answered, or the rate could not be sustained.

    Example: moorings traffic http://shop/ --from client --rate 200
    """
    load_requests.run(url, cluster, output, **options)
