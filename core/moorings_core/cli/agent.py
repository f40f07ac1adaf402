"""`moorings agent`: the node agent, in the place of the kubelet."""

from __future__ import annotations

import asyncio
import socket
from dataclasses import replace
from pathlib import Path

import click

from moorings_core.base.log import setup_logging
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.base.supervise import until_stopped
from moorings_core.clusters.restarts import code_stamp
from moorings_core.clusters.restarts.reexec import RestartDue, reap_inherited_children, reexec
from moorings_core.kernel import core_dumps, malloc_trim, open_file_limit
from moorings_core.ports.errors import MooringsError
from moorings_core.processes.agent.main import AgentOptions, run_agent

from .node_name import node_name
from .options import LOG_LEVEL

PATH = click.Path(path_type=Path)
RESOLV_CONF = Path("/etc/resolv.conf")


class NotMounted(MooringsError):
    """The agent's directory is not where drivers look for it."""


class NoCredentials(MooringsError):
    """The node's credentials are missing."""


def _taints(context: click.Context, parameter: click.Parameter, texts: tuple[str, ...]) -> tuple[dict[str, str], ...]:
    if not texts:
        return ()
    from moorings_core.base.values.taints import parse_taint

    taints = {}
    for text in texts:
        try:
            taint = parse_taint(text)
        except ValueError as error:
            raise click.BadParameter(f"{text}: {error}", context, parameter) from None
        taints[taint["key"], taint["effect"]] = taint
    return tuple(taints.values())


@click.command()
@click.option(
    "--credentials", type=PATH, default=Path("/etc/moorings"), show_default=True, help="directory written by `moorings credentials`"
)
@click.option(
    "--node-name", callback=node_name, default=socket.gethostname, show_default="the host's name", help="the name of this machine's Node"
)
@click.option("--root", type=PATH, default=Path("/var/lib/moorings/agent"), show_default=True, help="directory for persistent state")
@click.option(
    "--kubelet-dir", "kubelet", type=PATH, help="an additional mount point for --root, for CSI drivers that expect /var/lib/kubelet"
)
@click.option("--run", "run_directory", type=PATH, default=Path("/run/moorings"), show_default=True, help="directory for sockets")
@click.option(
    "--containerd-socket",
    type=PATH,
    default=Path("/run/containerd/containerd.sock"),
    show_default=True,
    help="the container runtime's CRI socket",
)
@click.option("--node-ip", "addresses", multiple=True, required=True, help="the node's addresses, IPv4 first")
@click.option("--cpu", type=float, default=0, help="CPU cores available to pods; 0: all")
@click.option("--memory", type=int, default=0, help="bytes of memory available to pods; 0: all")
@click.option("--cgroup", default="", help="parent cgroup of all pods, in every hierarchy; default: the root")
@click.option("--label", "labels", multiple=True, metavar="KEY=VALUE", help="label of the Node; may be repeated")
@click.option("--taint", "taints", multiple=True, callback=_taints, metavar="KEY=VALUE:EFFECT", help="taint of a new Node; may be repeated")
@click.option("--provider-id", default="", help="the ID of this machine in its cloud, such as gce://PROJECT/ZONE/NAME; default: detected")
@click.option(
    "--resolv-conf",
    type=PATH,
    default=RESOLV_CONF,
    envvar="MOORINGS_AGENT_RESOLV_CONF",
    help="the file that lists upstream DNS servers, unless services.dns.resolvConf is set",
)
@LOG_LEVEL
def command(
    credentials: Path,
    node_name: str,
    root: Path,
    kubelet: Path | None,
    run_directory: Path,
    containerd_socket: Path,
    addresses: tuple[str, ...],
    cpu: float,
    memory: int,
    cgroup: str,
    labels: tuple[str, ...],
    log_level: str,
    resolv_conf: Path = RESOLV_CONF,
    taints: tuple[dict[str, str], ...] = (),
    provider_id: str = "",
) -> None:
    """Run a node: pods, network, services, volumes.

    Example: moorings agent --credentials /etc/moorings --node-name node-1 --node-ip 192.0.2.11
    """
    setup_logging(log_level)
    code_stamp.mark_this_process()
    malloc_trim.share_heap()
    open_file_limit.raise_limit()
    core_dumps.disable()
    pairs = {key: value for key, _, value in (label.partition("=") for label in labels)}
    found = NodeCredentials(credentials)
    if not found.exist():
        raise NoCredentials(
            f"{found.kubeconfig} does not exist: run `moorings credentials {node_name}` on the server and copy the result here"
        )
    if kubelet is not None and not (root.exists() and kubelet.exists() and root.samefile(kubelet)):
        raise NotMounted(f"{kubelet} is not {root}: run `mount --bind {root} {kubelet}` first")
    given = (node_name, found, root, run_directory, containerd_socket, addresses)
    options = AgentOptions(*given, cpu=cpu, memory=memory, cgroup=cgroup, labels=pairs, kubelet=kubelet, resolv_conf=resolv_conf)
    options = replace(options, taints=taints, provider_id=provider_id)
    reap_inherited_children()
    try:
        asyncio.run(until_stopped(run_agent(options)))
    except RestartDue:
        reexec()
