"""Commands of the pod network: `moorings cni serve`, `moorings policy`, `moorings flows`. Only click is imported until one runs."""

from __future__ import annotations

import json
from dataclasses import replace
from pathlib import Path

import click

from moorings_core.base.terminal.output import printable
from moorings_core.base.terminal.plan_review import announce_host
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.cli.cluster_options import (
    ALL_NAMESPACES,
    ChosenCluster,
    namespace_option,
    unannounced,
    with_cluster,
    with_cluster_options,
)
from moorings_core.cli.options import (
    FROM_CLUSTER,
    LOG_LEVEL,
    STATUS_ADDRESS,
    TABLE_OUTPUT,
    TEXT_OUTPUT,
    WAIT,
    Group,
    refuse_with_from_cluster,
    with_dry_run,
)

PATH = click.Path(path_type=Path)
FILE_OR_STDIN = click.Path(exists=True, dir_okay=False, allow_dash=True, path_type=Path)
RUNTIME_SOCKET = Path("/run/containerd/containerd.sock")


@click.group(cls=Group)
def cni() -> None:
    """Run the pod network without a moorings server. Example: moorings cni serve --pod-cidr 10.64.1.0/24"""


@cni.command()
@click.option("--bin-dir", type=PATH, default=Path("/opt/cni/bin"), show_default=True, help="directory of CNI plugins")
@click.option("--conf-dir", type=PATH, default=Path("/etc/cni/net.d"), show_default=True, help="directory of CNI configuration lists")
@click.option("--pod-cidr", "cidrs", multiple=True, help="range of pod addresses; one per IP family")
@click.option("--inside", multiple=True, metavar="CIDR", help="an additional range that pods reach without masquerading")
@click.option("--mtu", default=0, show_default="the MTU of the default route's interface", help="MTU of pods")
@click.option("--sticky-addresses", is_flag=True, help="reuse a pod's previous address when a pod of the same name returns")
@click.option("--root", type=PATH, default=Path("/var/lib/moorings/cni"), show_default=True, help="directory for persistent state")
@click.option("--run", "run_directory", type=PATH, default=Path("/run/moorings-cni"), show_default=True, help="directory for the socket")
@click.option(
    "--kubeconfig", type=PATH, help="kubeconfig of any Kubernetes cluster: pod ranges come from the Node, and NetworkPolicies are enforced"
)
@click.option("--block-size", default=0, help="with --kubeconfig: claim blocks of this prefix length from --pod-cidr, such as 26")
@click.option("--node-name", default="", show_default="the host's name", help="the name of this machine's Node")
@click.option("--node-ip", "addresses", multiple=True, help="with --kubeconfig: the node's addresses, IPv4 first; default: the Node's")
@click.option("--backend", default="vxlan", show_default=True, help="with --kubeconfig: the transport to other nodes")
@click.option("--cloud-metadata", is_flag=True, help="with --kubeconfig: let pods reach the cloud's metadata service")
@LOG_LEVEL
@click.option("--cleanup", is_flag=True, help="remove the plugin, its tunnel, routes and rules from this machine, and exit")
@with_dry_run
@FROM_CLUSTER
@click.option(
    "--runtime-socket",
    type=PATH,
    default=RUNTIME_SOCKET,
    show_default=True,
    help="with --from-cluster: the CRI socket, used only in a swap to or from another CNI plugin",
)
@STATUS_ADDRESS
@click.option(
    "--flow-certificates", type=PATH, help="in a cluster: directory with the tls.crt, tls.key and ca.crt for serving `moorings flows`"
)
def serve(
    bin_dir: Path,
    conf_dir: Path,
    cidrs: tuple[str, ...],
    inside: tuple[str, ...],
    mtu: int,
    sticky_addresses: bool,
    root: Path,
    run_directory: Path,
    kubeconfig: Path | None,
    node_name: str,
    addresses: tuple[str, ...],
    backend: str,
    block_size: int,
    cloud_metadata: bool,
    log_level: str,
    cleanup: bool = False,
    dry_run: bool = False,
    output: str = "text",
    from_cluster: bool = False,
    runtime_socket: Path = RUNTIME_SOCKET,
    status_address: str = "",
    flow_certificates: Path | None = None,
) -> None:
    """Install the CNI plugin and its configuration list, and serve CNI calls until stopped. Pods stay connected when it stops.

    Example: moorings cni serve --pod-cidr 10.64.1.0/24
    """
    import asyncio
    import socket

    from moorings_core.base.log import setup_logging
    from moorings_core.base.supervise import until_stopped
    from moorings_core.kernel import open_file_limit

    from . import standalone, status
    from .cleanup import require_no_server
    from .cleanup import run as clean_up

    if cleanup:
        preview = announce_host(dry_run=dry_run, output=output)
        removals = clean_up(standalone.Options(bin_dir, conf_dir, root, run_directory), dry_run=dry_run)
        if dry_run:
            preview.show(*(PlanStep("network", removal, Method.DELETE) for removal in removals))
        else:
            for removal in removals:
                click.echo(removal)
        return
    if dry_run:
        raise click.UsageError("--dry-run needs --cleanup")
    if from_cluster:
        refuse_with_from_cluster("cidrs", "inside", "mtu", "sticky_addresses", "addresses", "backend", "block_size", "cloud_metadata")
    elif bool(block_size) != bool(cidrs and kubeconfig):
        raise click.UsageError("--block-size needs --kubeconfig and --pod-cidr, the range that nodes claim blocks from")
    elif bool(cidrs) == bool(kubeconfig) and not block_size:
        raise click.UsageError("either --pod-cidr (this machine alone) or --kubeconfig (a node of a cluster) is required")
    if flow_certificates and not (kubeconfig or from_cluster):
        raise click.UsageError("--flow-certificates needs --kubeconfig or --from-cluster")
    setup_logging(log_level)
    open_file_limit.raise_limit()
    ours = ranges(cidrs)
    options = standalone.Options(bin_dir, conf_dir, root, run_directory, ours, inside, mtu, sticky_addresses, block_size, cloud_metadata)
    options = replace(options, flow_certificates=flow_certificates)
    require_no_server(options)
    name = (node_name or socket.gethostname()).lower()
    if from_cluster:
        from .from_cluster import serve as follow

        work = follow(options, kubeconfig, name, runtime_socket, status_address)
    else:
        work = standalone.serve_cluster(options, kubeconfig, name, addresses, backend) if kubeconfig else standalone.serve(options)
        work = status.beside(work, options, status_address)
    asyncio.run(until_stopped(work))


def ranges(cidrs: tuple[str, ...]) -> tuple[str, ...]:
    """Return ranges, IPv4 first. Raises UsageError for an invalid range, and for two of one IP family."""
    from ipaddress import ip_network

    try:
        found = sorted((ip_network(cidr, strict=False) for cidr in cidrs), key=lambda network: network.version)
    except ValueError as error:
        raise click.UsageError(f"--pod-cidr: {error}") from None
    if len({network.version for network in found}) != len(found):
        raise click.UsageError("--pod-cidr: give at most one range of each IP family")
    return tuple(map(str, found))


@click.group(cls=Group)
def policy() -> None:
    """Show how NetworkPolicies and ClusterNetworkPolicies affect a connection, and suggest policies.

    Example: moorings policy trace web/front db/postgres 5432
    """


@policy.command()
@click.argument("source")
@click.argument("target")
@click.argument("port")
@namespace_option("the namespace of pods that are named without a namespace")
@click.option(
    "--protocol",
    type=click.Choice(["TCP", "UDP", "SCTP"], case_sensitive=False),
    default="TCP",
    show_default=True,
    help="the protocol of the connection",
)
@click.option("--domain-name", metavar="NAME", default="", help="assume that SOURCE has resolved NAME to TARGET")
@click.option("--via", metavar="NODE", help="the node at which an outside SOURCE arrives; default: every node that may get it")
@with_cluster
@TEXT_OUTPUT
def trace(
    source: str,
    target: str,
    port: str,
    protocol: str,
    cluster: ChosenCluster,
    output: str,
    domain_name: str = "",
    via: str | None = None,
) -> None:
    """Show which policies allow or deny a connection from SOURCE to PORT of TARGET, and the packet counters of their nodes.

    SOURCE and TARGET are pods (NAMESPACE/NAME or NAME), node/NAME, gateway/NODE or addresses. SOURCE may also be `gateway`, and TARGET
    [NAMESPACE/]svc/NAME. PORT is the port that SOURCE connects to, as a number or a name. Each endpoint of a Service is judged.
    Exit code 0: all are allowed, 1: at least one is denied.

    Example: moorings policy trace web/front db/postgres 5432
    """
    import asyncio

    from moorings_core.client.tracing.queries import Origin

    from .network_policy.trace import run

    origin = Origin(source, cluster.namespace, via)
    lines, allowed = asyncio.run(run(cluster.kubeconfig(), origin, target, protocol.upper(), port, domain_name))
    if output == "json":
        click.echo(json.dumps({"allowed": allowed, "explanation": lines}, indent=2))
    else:
        click.echo("\n".join(map(printable, lines)))
    raise SystemExit(0 if allowed else 1)


@policy.command()
@namespace_option("the namespace that gets the policies")
@click.option("--for", "duration", default="", metavar="DURATION", show_default="1m", help="watch flows for this time, or until Ctrl-C")
@click.option("-f", "--file", type=FILE_OR_STDIN, help="read saved `moorings flows -o json` instead; - is standard input")
@click.option("--include-dropped", is_flag=True, help="also admit the flows that policies dropped")
@click.option("--audit", is_flag=True, help="write the policies in audit mode, so that they drop nothing yet")
@with_cluster
def suggest(duration: str, file: Path | None, include_dropped: bool, audit: bool, cluster: ChosenCluster) -> None:
    """Print NetworkPolicies that admit a namespace's observed flows and nothing else. Nothing is applied.

    Warnings go to standard error. The exit code is 1 if flows were left out, so that the policies may drop traffic that is needed.

    Example: moorings policy suggest -n shop --for 10m
    """
    from contextlib import suppress

    from moorings_core.base.terminal.signals import ended_by_signals

    from .flows.suggestions import command, saved_flows
    from .flows.suggestions.traffic import NAMESPACE_NAME, Traffic
    from .flows.suggestions.workloads import Workloads

    namespace = cluster.namespace
    if not NAMESPACE_NAME.fullmatch(namespace):
        raise click.UsageError(f"--namespace: expected 1 to 63 lower-case letters, digits and hyphens, got {namespace!r}")
    if file and duration:
        raise click.UsageError("--for watches the cluster and --file reads saved flows: leave one out")
    seconds = _seconds(duration or "1m")
    traffic = Traffic(namespace, with_dropped=include_dropped)
    workloads = Workloads()
    if file:
        with click.open_file(file, "rb") as stream:
            saved_flows.load(stream, str(file), traffic)
    else:
        with ended_by_signals(), suppress(KeyboardInterrupt):
            cluster.run(lambda client: command.watch(client, traffic, workloads, seconds))
    text, suggestion = cluster.run(lambda client: command.suggest(client, traffic, workloads, audit=audit))
    click.echo(text, nl=False)
    for warning in (*sorted(suggestion.omissions), *sorted(suggestion.warnings)):
        click.echo(f"warning: {printable(warning)}", err=True)
    click.echo("note: connections that were open before the watch began have no flows, and these policies may cut them", err=True)
    raise SystemExit(1 if suggestion.omissions else 0)


def _seconds(duration: str) -> float:
    from moorings_core.base.values.durations import flag_seconds

    seconds = flag_seconds(duration) or 0
    if seconds <= 0:
        raise click.UsageError(f"--for: expected a duration such as 30s or 5m, got {duration!r}")
    return seconds


@click.group(cls=Group)
def wireguard() -> None:
    """Manage the keys of the encrypted pod network. Example: moorings wireguard rotate-key node-1"""


@wireguard.command("rotate-key")
@click.argument("nodes", nargs=-1)
@with_cluster_options
@WAIT
@with_dry_run
def rotate_key(nodes: tuple[str, ...], cluster: ChosenCluster, wait: float, dry_run: bool, output: str) -> None:
    """Rotate the WireGuard keys of NODES, or of all nodes, one node at a time. Open connections keep working.

    Example: moorings wireguard rotate-key node-1
    """

    from moorings_core.client.http import HttpClient

    from .transports.wireguard.rotation import rotate

    preview = cluster.preview(output)

    async def run(client: HttpClient) -> None:
        async for line in rotate(client, nodes, wait=wait, dry_run=dry_run, preview=preview):
            click.echo(line)

    cluster.run(run)


@click.command()
@namespace_option("only flows from or to this namespace")
@ALL_NAMESPACES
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
@TABLE_OUTPUT
@click.option("--count", type=click.IntRange(1), help="stop after this many flows")
@click.option("--for", "duration", default="", metavar="DURATION", help="stop after this time, such as 30s or 5m")
@with_cluster
@unannounced
def flows(
    verdicts: tuple[str, ...],
    port: int | None,
    output: str,
    count: int | None,
    duration: str,
    cluster: ChosenCluster,
    **filters: str | None,
) -> None:
    """Stream the new connections and dropped packets of pods, with the policy that allowed or dropped each.

    The verdict "audit" marks a connection that a policy in audit mode would drop. The exit code is 1 if a node's flows were missing.
    `-o json` prints one object per line.

    Example: moorings flows -n shop --verdict dropped
    """
    import asyncio
    from contextlib import suppress

    from moorings_core.base.terminal.signals import ended_by_signals
    from moorings_core.client.flows.selection import Selection
    from moorings_core.client.http import HttpClient
    from moorings_core.ports.errors import BadRequest

    from .flows.printer import Printer

    seconds = _seconds(duration) if duration else 0
    query = {field: value or "" for field, value in filters.items()} | {"verdict": ",".join(verdicts), "port": str(port or "")}
    query["namespace"] = cluster.scope
    if cluster.namespace_flag is None and any("/" in query[field] for field in ("pod", "service", "policy")):
        query["namespace"] = ""  # NAMESPACE/NAME goes before the context's namespace
    try:
        selection = Selection.parse("", query)
    except BadRequest as error:
        raise click.UsageError(f"--{error}") from None
    printer = Printer(as_json=output == "json", count=count or 0, seconds=seconds)
    client = HttpClient.from_kubeconfig(cluster.kubeconfig())
    with ended_by_signals(), suppress(KeyboardInterrupt):
        asyncio.run(printer.run(client, selection))
    raise SystemExit(0 if printer.is_complete else 1)
