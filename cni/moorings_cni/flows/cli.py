"""The command `moorings flows`. Only click is imported until it runs."""

from __future__ import annotations

from pathlib import Path

import click


@click.command()
@click.option(
    "-n", "--namespace", default="", show_default="all if you may, else your context's", help="only flows from or to this namespace"
)
@click.option("--pod", default="", metavar="[NAMESPACE/]NAME", help="only flows from or to this pod")
@click.option("--service", default="", metavar="[NAMESPACE/]NAME", help="only flows to this Service or its pods")
@click.option("--policy", default="", metavar="[NAMESPACE/]NAME", help="only flows that this policy decided")
@click.option(
    "--verdict", "verdicts", multiple=True, type=click.Choice(["allowed", "dropped", "audit"]), help="only this verdict; repeatable"
)
@click.option("--address", default="", metavar="IP|CIDR", help="only flows from or to this address or range")
@click.option("--port", type=click.IntRange(1, 65535), help="only this destination port, after a Service has translated it")
@click.option("--protocol", type=click.Choice(["TCP", "UDP", "SCTP", "ICMP", "ICMPv6"], case_sensitive=False), help="only this protocol")
@click.option("--node", default="", help="only flows that this node sees")
@click.option("-o", "--output", type=click.Choice(["table", "json"]), default="table", show_default=True, help="json: one object per line")
@click.option("--count", type=click.IntRange(1), help="stop after this many flows")
@click.option("--for", "duration", default="", metavar="DURATION", help="stop after this time, such as 30s or 5m")
@click.option("--kubeconfig", type=click.Path(path_type=Path), help="default: $KUBECONFIG or ~/.kube/config")
@click.option("--name", metavar="LAB", help="use this lab instead of the kubeconfig")
def flows(
    verdicts: tuple[str, ...],
    port: int | None,
    output: str,
    count: int | None,
    duration: str,
    kubeconfig: Path | None,
    name: str | None,
    **filters: str | None,
) -> None:
    """Show the new connections and dropped packets of pods as they happen, with the policy that decided.

    The verdict "audit" marks a connection that a policy in audit mode would drop. Exit code 1: the flows of a node were missing.

    Example: moorings flows -n shop --verdict dropped
    """
    import asyncio
    from contextlib import suppress

    from moorings_core.client.flows.selection import Selection
    from moorings_core.client.http import HttpClient
    from moorings_core.config.kubeconfig_choice import kubeconfig_of
    from moorings_core.ports.errors import BadRequest
    from moorings_core.terminal.signals import ended_by_signals
    from moorings_core.values.durations import seconds_of

    from .printer import Printer

    seconds = seconds_of(duration) if duration else 0
    if duration and (seconds or 0) <= 0:
        raise click.UsageError(f"--for: expected a duration such as 30s or 5m, got {duration!r}")
    query = {field: value or "" for field, value in filters.items()} | {"verdict": ",".join(verdicts), "port": str(port or "")}
    try:
        selection = Selection.parse("", query)
    except BadRequest as error:
        raise click.UsageError(f"--{error}") from None
    printer = Printer(as_json=output == "json", count=count or 0, seconds=seconds or 0)
    client = HttpClient.from_kubeconfig(kubeconfig_of(name, kubeconfig).expanduser())
    with ended_by_signals(), suppress(KeyboardInterrupt):
        asyncio.run(printer.run(client, selection))
    raise SystemExit(0 if printer.is_complete else 1)
