"""`moorings proxy`: command-line options, most of them kube-proxy's."""

from __future__ import annotations

import socket
from pathlib import Path

import click

from moorings_core.base.terminal.plan_review import announce_host
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.cli.options import EXISTING_FILE, FROM_CLUSTER, LOG_LEVEL, STATUS_ADDRESS, refuse_with_from_cluster, with_dry_run

ROOT = Path("/var/lib/moorings/proxy")


@click.command("proxy")
@click.option(
    "--kubeconfig", type=EXISTING_FILE, help="a kubeconfig with the permissions of system:kube-proxy; default: the pod's service account"
)
@click.option("--backend", default="nftables", show_default=True, help="the proxy backend; `moorings backends` lists them")
@click.option(
    "--hostname-override", "node", default=socket.gethostname, show_default="the host's name", help="the name of this machine's Node"
)
@click.option("--cluster-cidr", default="", help="pod CIDRs, separated by commas; default: the Node's podCIDRs")
@click.option("--metrics-bind-address", default="127.0.0.1:10249", show_default=True, help="ADDRESS:PORT of /metrics")
@click.option("--healthz-bind-address", default="0.0.0.0:10256", show_default=True, help="ADDRESS:PORT of /healthz and /livez")
@click.option("--bind-address", default="", help="the node's address if its Node object does not exist; default: the Node's InternalIPs")
@click.option("--cgroup", default="", help="parent cgroup of the node's pods (backend ebpf)  [default: the root]")
@click.option("--cleanup", is_flag=True, help="remove the backend's rules from the kernel and exit")
@LOG_LEVEL
@with_dry_run
@click.option("--pod-sockets", is_flag=True, help="translate TCP sockets in pods too (backend ebpf); breaks service meshes")
@FROM_CLUSTER
@click.option(
    "--root", type=click.Path(path_type=Path), default=ROOT, show_default=True, help="with --from-cluster: directory for persistent state"
)
@STATUS_ADDRESS
@click.option(
    "--dns-config", type=EXISTING_FILE, help="also serve cluster DNS, with services.dns of this cluster file; edits apply at once"
)
def proxy(
    kubeconfig: Path | None,
    backend: str,
    node: str,
    cluster_cidr: str,
    metrics_bind_address: str,
    healthz_bind_address: str,
    bind_address: str,
    cgroup: str,
    cleanup: bool,
    log_level: str,
    dry_run: bool = False,
    output: str = "text",
    pod_sockets: bool = False,
    from_cluster: bool = False,
    root: Path = ROOT,
    status_address: str = "",
    dns_config: Path | None = None,
) -> None:
    """Proxy the Services of any Kubernetes cluster on this node, in place of kube-proxy.

    Example: moorings proxy --kubeconfig /etc/kubernetes/proxy.conf --backend nftables --hostname-override node-1
    """
    import asyncio

    from moorings_core.base.log import setup_logging
    from moorings_core.kernel import malloc_trim, open_file_limit

    from .standalone.run import Options, remove, serve

    if dry_run and not cleanup:
        raise click.UsageError("--dry-run needs --cleanup")
    if from_cluster:
        refuse_with_from_cluster("backend", "cluster_cidr", "bind_address", "pod_sockets", "cleanup")
        refuse_with_from_cluster("metrics_bind_address", "healthz_bind_address")
    elif status_address:
        raise click.UsageError("--status-address needs --from-cluster: use --metrics-bind-address and --healthz-bind-address")
    malloc_trim.save()
    setup_logging(log_level)
    open_file_limit.raise_limit()
    cidrs = tuple(filter(None, cluster_cidr.split(",")))
    options = Options(
        kubeconfig, backend, node.lower(), cidrs, metrics_bind_address, healthz_bind_address, bind_address, cgroup, pod_sockets, dns_config
    )
    if cleanup:
        preview = announce_host(dry_run=dry_run, output=output)
        parts = asyncio.run(remove(options, dry_run=dry_run))
        nothing = f"the proxy backend {backend} has no rules in the kernel; use --backend to choose another"
        if dry_run:
            preview.show(*(PlanStep("proxy", part, Method.DELETE) for part in parts), unchanged=nothing)
        else:
            click.echo("\n".join(f"removed {part}" for part in parts) or nothing)
    elif from_cluster:
        from .standalone.from_cluster import serve as follow

        asyncio.run(follow(options, root, status_address))
    else:
        asyncio.run(serve(options))
