"""`moorings trace` and `moorings reachability`: where packets get to."""

from __future__ import annotations

import json
from collections.abc import Iterable
from dataclasses import asdict
from typing import TYPE_CHECKING, Any, NoReturn

import click

from moorings_core.base.terminal.output import folded, line_width, printable
from moorings_core.cli.cluster_options import ChosenCluster, Verb, with_cluster_options
from moorings_core.cli.options import TEXT_OUTPUT

from .instrument_options import NAMESPACE, seconds

if TYPE_CHECKING:
    from moorings_core.client.tracing.queries import Origin
    from moorings_core.client.tracing.requests import Request

COMPUTED = "computed from the cluster's objects; no packet was sent"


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
@click.option("--computed", is_flag=True, help="send no packet, even in a lab")
@click.option("--via", metavar="NODE", help="the node at which an outside SOURCE arrives; implies --computed")
@click.option("--domain-name", metavar="NAME", default="", help="assume that SOURCE has resolved NAME to DESTINATION; implies --computed")
@click.option("-X", "--request", "method", default="GET", show_default=True, help="with a URL: the HTTP method")
@click.option("-H", "--header", "headers", multiple=True, metavar="'NAME: VALUE'", help="with a URL: an HTTP header; may be repeated")
@_probe_options
@with_cluster_options
def trace(
    source: str,
    destination: str,
    protocol: str | None,
    computed: bool,
    via: str | None,
    domain_name: str,
    method: str,
    headers: tuple[str, ...],
    cluster: ChosenCluster,
    output: str,
    **options: Any,
) -> None:
    """Follow a connection through policies, Services and the gateway.

    In a lab, root sends a real packet, and sees NAT, tunnels, switches and routers too. Elsewhere, every path is computed from the
    cluster's objects. SOURCE is a pod, a node, or a lab's host or router; in a computed trace, also an address or `gateway`.
    DESTINATION may also be svc/NAME, an address, or a URL that the gateway serves. Exit code 0: reached or allowed, 1: not.

    Example: moorings trace pod/client svc/shop:80
    """
    from moorings_core.client.tracing.queries import Origin

    options["namespace"] = cluster.namespace
    origin = Origin(source, cluster.namespace, via, options["family"])
    request = _request(destination, method, headers)
    if request and (protocol or domain_name):
        raise click.UsageError("a URL names its own protocol and host: leave out --protocol and --domain-name")
    if not (computed or via or domain_name) and cluster.target.lab:
        lab = cluster.required_lab()
        if request:
            _observe_request(lab, origin, request, output, options)
        _observe_packet(lab, source, destination, protocol or "", output, options)
    if options["size"]:
        raise click.UsageError("--size needs a real packet, which only root can send, in a lab")
    if request:
        _compute_request(cluster, origin, request, output)
    _compute_connection(cluster, origin, destination, protocol or "", domain_name, output)


def _request(destination: str, method: str, headers: tuple[str, ...]) -> Request | None:
    from moorings_core.client.tracing.requests import Request, parse_headers

    if "://" not in destination:
        if headers or method != "GET":
            raise click.UsageError("--request and --header need a URL, such as http://shop.example/cart")
        return None
    try:
        return Request(destination, method, parse_headers(headers))
    except ValueError as error:
        raise click.UsageError(str(error)) from None


def _observe_packet(lab: str, source: str, destination: str, protocol: str, output: str, options: dict[str, Any]) -> NoReturn:
    from moorings_labs.cluster import Cluster

    result = Cluster(lab).trace(source, destination, protocol=protocol, **options)
    if output != "json":
        click.echo(f"observed, with a real packet in lab {lab}", err=True)  # scripts read standard output by line
    click.echo(
        json.dumps({**asdict(result), "evidence": "observed"}, indent=2)
        if output == "json"
        else folded(str(result), line_width(), indent=14)
    )
    raise SystemExit(0 if result else 1)


def _observe_request(lab: str, origin: Origin, request: Request, output: str, options: dict[str, Any]) -> NoReturn:
    from moorings_labs.lab import find_lab
    from moorings_labs.tracing import through_gateway

    traces = through_gateway.trace(find_lab(lab), origin, request, **options)
    fields = {
        "evidence": "observed and computed",
        "packets": [asdict(packet) for each in traces for packet in each.observed],
        "passages": [asdict(each.computed) for each in traces],
    }
    _finish(all(each.allowed for each in traces), (line for each in traces for line in each.lines()), fields, output)


def _compute_request(cluster: ChosenCluster, origin: Origin, request: Request, output: str) -> NoReturn:
    from moorings_core.client.tracing import explanation, queries

    passages = cluster.run(lambda client: queries.passages(client, origin, request))
    lines = [COMPUTED, *(line for passage in passages for line in explanation.of_passage(passage))]
    fields = {"evidence": "computed", "passages": list(map(asdict, passages))}
    _finish(all(passage.allowed for passage in passages), lines, fields, output)


def _compute_connection(cluster: ChosenCluster, origin: Origin, destination: str, protocol: str, domain_name: str, output: str) -> NoReturn:
    from moorings_core.client.tracing import explanation, queries
    from moorings_labs.tracing.destinations import parse_port, split_port

    target, port_text = split_port(destination)
    protocol, number = parse_port("/".join(filter(None, (protocol, port_text))))
    connections = cluster.run(lambda client: queries.connections(client, origin, target, protocol.upper(), str(number or ""), domain_name))
    lines = [COMPUTED, *explanation.of_connections(connections)]
    if any(path.endpoint.kind == "gateway" for connection in connections for path in connection.deliveries):
        lines.append(f"note: {explanation.GATEWAY_ADVICE}")
    fields = {"evidence": "computed", "connections": list(map(asdict, connections))}
    _finish(all(connection.allowed for connection in connections), lines, fields, output)


def _finish(allowed: bool, lines: Iterable[str], fields: dict[str, Any], output: str) -> NoReturn:
    from moorings_core.client.tracing.explanation import verdict

    if output == "json":
        click.echo(json.dumps({"allowed": allowed, **fields}, indent=2))
    else:
        click.echo("\n".join(map(printable, (*lines, verdict(allowed)))))
    raise SystemExit(0 if allowed else 1)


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
@with_cluster_options
def reachability(
    sources: tuple[str, ...],
    destinations: tuple[str, ...],
    ports: tuple[str, ...],
    expect: str,
    cluster: ChosenCluster,
    output: str,
    **options: Any,
) -> None:
    """Test with real packets which sources reach which destinations in a lab.

    --from, --to and --port can be repeated. --from and --to default to all nodes and hosts, and the pods of the namespace. The exit code is
    1 if an outcome differs from --expect.

    Example: moorings reachability --from app=web --to svc/db --to node-1:10250
    """
    from moorings_labs.cluster import Cluster

    lab = Cluster(cluster.required_lab())
    matrix = lab.reachability(sources or None, destinations or None, ports, namespace=cluster.namespace, **options)
    click.echo(json.dumps({"cells": [asdict(cell) for cell in matrix]}, indent=2) if output == "json" else matrix.text(line_width()))
    raise SystemExit(0 if all(cell.outcome == expect for cell in matrix) else 1)
