"""`moorings volume scan`: the volumes in the storage, whether or not the cluster knows them."""

from __future__ import annotations

import os
import socket
from pathlib import Path

import click

from moorings_core.ports.objects import name_of

from .options import OUTPUT

DIRECTORY = click.Path(exists=True, file_okay=False, path_type=Path)
COLUMNS = ("namespace", "claim", "class", "state", "created", "handle")


@click.command()
@click.option("--root", type=DIRECTORY, help="the agent's directory; default: that of the installed agent")
@click.option("--data", type=DIRECTORY, help="the server's data directory; default: that of the installed server")
@click.option("--credentials", type=DIRECTORY, help="a directory with the file `kubeconfig`; default: the server's, or else the agent's")
@OUTPUT
def scan(root: Path | None, data: Path | None, credentials: Path | None, output: str) -> None:
    """List the volumes that this host's storage drivers have, with their claims. Run it as root on a host of a running cluster.

    JSON and YAML include a PersistentVolume that adopts each volume. The exit code is 1 if a driver's list is incomplete.

    Example: moorings volume scan -o yaml
    """
    from moorings_core.base.pki.node_credentials import NodeCredentials
    from moorings_core.base.terminal.output import show
    from moorings_core.base.terminal.progress import say
    from moorings_core.client.admin_client import with_client
    from moorings_core.clusters.install.install_checks import AGENT_ROOT
    from moorings_core.clusters.volume_scan import scan as scanning
    from moorings_core.config import installation
    from moorings_core.ports.errors import MooringsError

    if os.geteuid():
        raise MooringsError("only root can ask the storage drivers: run it with sudo")
    agent = installation.installed_flags("agent") or installation.Flags()
    root = root or Path(agent.get("--root", AGENT_ROOT))
    data = data or installation.server_data()
    has_agent = (root / "plugins_registry").is_dir()
    has_server = (data / "pki").is_dir()
    if not has_agent and not has_server:
        raise MooringsError(
            f"no agent has run in {root}, and no server in {data}: run it on a host of the cluster, or give --root or --data"
        )
    host = scanning.Host(
        node=agent.get("--node-name", socket.gethostname().lower()) if has_agent else "",
        agent_root=root if has_agent else None,
        server_data=data if has_server else None,
    )
    kubeconfig = data / installation.ADMIN_KUBECONFIG
    if credentials or not kubeconfig.exists():
        kubeconfig = NodeCredentials(credentials or Path(agent.get("--credentials", installation.CLUSTER_FILE.parent))).kubeconfig
    result = with_client(kubeconfig, lambda client: scanning.scan(client, host))
    rows = [{"name": name_of(volume["persistentVolume"]), **volume} for volume in result["volumes"]]
    show(output, result, rows, (*COLUMNS, "driver", "cluster", "name") if output == "wide" else COLUMNS)
    if output in ("table", "wide"):
        say(f"drivers asked on this host: {', '.join(driver['name'] for driver in result['drivers']) or 'none'}")
    if failures := [f"{driver['name']}: {driver['error']}" for driver in result["drivers"] if not driver["complete"]]:
        raise MooringsError(f"the list is incomplete: {'; '.join(failures)}")
