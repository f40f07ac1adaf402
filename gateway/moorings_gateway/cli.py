"""`moorings gateway`."""

from __future__ import annotations

import click

from moorings_core.cli.cluster_options import ChosenCluster, with_cluster
from moorings_core.cli.options import TEXT_OUTPUT, Group


@click.group(cls=Group)
def gateway() -> None:
    """Show how requests from outside reach pods. Example: moorings gateway trace https://shop.example/cart"""


@gateway.command()
@click.argument("url")
@click.option("-X", "--request", "method", default="GET", show_default=True, help="the HTTP method")
@click.option("-H", "--header", "headers", multiple=True, metavar="'NAME: VALUE'", help="an HTTP header of the request; may be repeated")
@with_cluster
@TEXT_OUTPUT
def trace(url: str, method: str, headers: tuple[str, ...], cluster: ChosenCluster, output: str) -> None:
    """Show the listener, route, rule and endpoints that a request would use, or why it would fail. No request is sent.

    The exit code is 1 if the request reaches neither an endpoint nor a redirect, if no node listens on its port, or if policies keep
    the gateway from an endpoint.

    Example: moorings gateway trace https://shop.example/cart -H 'X-Canary: always'
    """
    import json

    from moorings_core.base.terminal.output import printable
    from moorings_core.client.tracing import explanation, requests

    from .route_tracer import judged_routes
    from .trace import Request, Step

    try:
        question = requests.Request(url, method, requests.parse_headers(headers))
    except ValueError as error:
        raise click.UsageError(str(error)) from error
    try:
        request = Request.parse(url, method, question.headers)
    except ValueError as error:
        raise click.UsageError(f"{url}: {error}") from error
    found = cluster.run(lambda client: judged_routes(client, question))
    if output == "json":
        listed = [
            {"frontend": each.frontend, "served": each.served, "steps": [Step(*step)._asdict() for step in each.steps]} for each in found
        ]
        click.echo(json.dumps(listed, indent=2))
    else:
        texts = ["\n".join(map(printable, explanation.of_route(each))) for each in found]
        click.echo("\n\n".join(texts) or f"no Gateway or Ingress listens for {request.scheme} on port {request.port}")
    raise SystemExit(0 if any(each.served for each in found) else 1)
