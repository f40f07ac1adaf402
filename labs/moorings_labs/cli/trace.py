"""`moorings trace` and `moorings reachability`: where real packets get to."""

from __future__ import annotations

import json
from dataclasses import asdict
from typing import Any

import click

from moorings_core.cli.options import TEXT_OUTPUT

from .instrument_options import NAMESPACE, seconds
from .lab_argument import Verb, resolve, with_lab_options


def _probe_options(verb: Verb) -> Verb:
    options = (
        click.option("--size", default=0, metavar="BYTES", help="the size of the IP packet in bytes, 80 to 65000; it is not fragmented"),
        click.option("--family", type=click.Choice([4, 6]), help="the IP family; default: the family of the destination's first address"),
        click.option(
            "--timeout",
            default="2s",
            show_default=True,
            callback=seconds,
            metavar="DURATION",
            help="how long to wait for a reply, at most 60s",
        ),
        NAMESPACE,
        TEXT_OUTPUT,
        with_lab_options,
    )
    for option in reversed(options):
        verb = option(verb)
    return verb


@click.command()
@click.argument("source")
@click.argument("destination", metavar="DESTINATION[:PORT]")
@click.option(
    "--protocol",
    type=click.Choice(["tcp", "udp", "icmp"], case_sensitive=False),
    help="the protocol; default: the Service's protocol, or tcp with a port and icmp without",
)
@_probe_options
def trace(source: str, destination: str, protocol: str | None, name: str | None, output: str, **options: Any) -> None:
    """Follow a real packet and its reply through a lab.

    Shows policy, NAT, tunnels, switches and routers, and where and why the packet is dropped. SOURCE is a pod, node, host or router;
    DESTINATION may also be svc/NAME or an address. Exit code 0: reached, 1: refused or dropped.

    Example: moorings trace pod/client svc/shop:80
    """
    from moorings_labs.cluster import Cluster

    result = Cluster(resolve(name)).trace(source, destination, protocol=protocol or "", **options)
    click.echo(json.dumps(asdict(result), indent=2) if output == "json" else str(result))
    raise SystemExit(0 if result else 1)


@click.command()
@click.option("--from", "sources", multiple=True, metavar="SOURCE", help="a source: a pod, label selector, node, host or router")
@click.option(
    "--to", "destinations", multiple=True, metavar="DESTINATION[:PORT]", help="a destination: any kind of source, svc/NAME, or an address"
)
@click.option(
    "-p", "--port", "ports", multiple=True, help="the port to probe, such as 80, udp/53 or icmp; default: a Service's ports, or icmp"
)
@click.option(
    "--expect",
    type=click.Choice(["reached", "refused", "dropped"]),
    default="reached",
    show_default=True,
    help="the outcome that every probe must have for exit code 0",
)
@_probe_options
def reachability(
    sources: tuple[str, ...],
    destinations: tuple[str, ...],
    ports: tuple[str, ...],
    expect: str,
    name: str | None,
    output: str,
    **options: Any,
) -> None:
    """Test with real packets which sources reach which destinations in a lab.

    --from, --to and --port can be repeated. --from and --to default to all nodes and hosts, and the pods of the namespace. The exit code is
    1 if an outcome differs from --expect.

    Example: moorings reachability --from app=web --to svc/db --to node-1:10250
    """
    from moorings_labs.cluster import Cluster

    matrix = Cluster(resolve(name)).reachability(sources or None, destinations or None, ports, **options)
    click.echo(json.dumps({"cells": [asdict(cell) for cell in matrix]}, indent=2) if output == "json" else str(matrix))
    raise SystemExit(0 if all(cell.outcome == expect for cell in matrix) else 1)
