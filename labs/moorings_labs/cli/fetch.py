"""`moorings fetch`: fills the cache of upstream's Kubernetes."""

from __future__ import annotations

import click

from .kubernetes_option import kubernetes_version


@click.command()
@click.argument("version", callback=kubernetes_version)
@click.option(
    "--source", default="", help="a mirror's URL, or conda-forge; default: $MOORINGS_LAB_KUBERNETES_SOURCE, or the project's downloads"
)
def fetch(version: str, source: str) -> None:
    """Download a release of upstream's Kubernetes for labs, and print its directory.

    `up` does this by itself. Use it to prepare a cache for CI, or for work without a network.

    Example: moorings fetch 1.34 --source conda-forge
    """
    from moorings_core.ports.cluster import LabKubernetes
    from moorings_labs.upstream import cache

    if not version:
        raise click.UsageError("moorings' own core needs no download: name a version such as 1.34")
    _, directory = cache.find(version, cache.source_of(LabKubernetes(version, source)))
    click.echo(directory)
