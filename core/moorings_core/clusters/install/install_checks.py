"""What `moorings install` checks before it changes a host."""

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import TypeVar

from moorings_core.base.pki.authority import hosts_of
from moorings_core.base.pki.join_request import MAX_NAME
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.base.values import names
from moorings_core.client.admin_client import with_client
from moorings_core.client.resources import NODES
from moorings_core.clusters.restarts import code_stamp
from moorings_core.config import installation, load_file
from moorings_core.config.cidr_checks import AGENT_PORT
from moorings_core.config.diff import changed_fields
from moorings_core.config.installation import Flags
from moorings_core.kubernetes.api import version_skew
from moorings_core.kubernetes.api.admission.node_restriction.plugin import is_reserved_label
from moorings_core.kubernetes.store import active_store
from moorings_core.kubernetes.store.store_choice import SWAP_ADVICE, holds_cluster
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig, StoreConfig
from moorings_core.ports.errors import MooringsError, reason_of

from . import systemd_units

T = TypeVar("T")
AGENT_ROOT = Path("/var/lib/moorings/agent")
TCP_LISTEN = "0A"
"""The state of a listening socket in /proc/net/tcp. Source: Linux include/net/tcp_states.h"""


class InstallRefused(MooringsError):
    """The installation would break what runs on this host."""

    exit_code = 2

    def __init__(self, problem: str) -> None:
        super().__init__(f"{problem}. Nothing was changed")


def check_labels(flags: Flags) -> None:
    """Raise InstallRefused for labels with which the node would not register."""
    for label in flags.values.get("--label", ()):
        key, _, value = label.partition("=")
        if problem := names.label_key(key) or names.label_value(value):
            raise InstallRefused(f"--label {label}: {problem}")
        if is_reserved_label(key):
            raise InstallRefused(f"--label {label}: a node may not give itself this label; use `kubectl label node`")


def check_server(installed: Flags | None, flags: Flags, config: ClusterConfig) -> None:
    """Raise InstallRefused if the server would lose its cluster, or nodes could not verify it."""
    data = Path(flags.get("--data"))
    old_data = installation.server_data() if installed else data
    if _has_started(old_data) and not _has_started(data):
        raise InstallRefused(f"--data {data} would start an empty cluster: stop the server and move {old_data} there first")
    if not _has_started(data):
        return
    old_config = _installed_config(old_data)
    if installed and _is_listening((old_config or config).server.port):
        _check_cluster_releases(old_data / installation.ADMIN_KUBECONFIG)
    _check_store(data, old_config.server.store if old_config else None, config.server.store)
    for change in changed_fields(old_config or config, config) if data == old_data else ():
        if change.path in ("network.podCIDRs", "services.CIDRs"):
            advice = "use `moorings apply`, and leave them as they are in this file"
            raise InstallRefused(f"the address ranges of a cluster cannot change by an installation ({change}): {advice}")
    address = flags.get("--advertise")
    certificate = data / "pki" / "server.crt"
    if not (data / "pki" / "ca.key").exists() and certificate.exists() and address not in hosts_of(certificate.read_bytes()):
        raise InstallRefused(f"--advertise {address} is not in {certificate}, and this server has no ca.key to issue another")
    recorded = active_store.recorded(data)
    if recorded and recorded.cluster and flags.get("--cluster-uid", recorded.cluster).lower() != recorded.cluster:
        raise InstallRefused(f"--cluster-uid {flags.get('--cluster-uid')}: this server's cluster is {recorded.cluster}")


def check_agent(installed: Flags | None, flags: Flags, *, joins: bool) -> None:
    """Raise InstallRefused if the node would lose its name, or its pods and volumes."""
    files = NodeCredentials(Path(flags.get("--credentials")))
    name = flags.get("--node-name")
    if files.node_name() not in ("", name) and (installed or not joins):
        advice = f"to join under another name, drain the node and delete {files.certificate}"
        raise InstallRefused(f"this host is the node {files.node_name()}, not {name}: {advice}")
    if len(name) > MAX_NAME and not files.exist():
        raise InstallRefused(f"the node name {name} has more than {MAX_NAME} characters: give a shorter one with --node-name")
    root = Path(flags.get("--root", AGENT_ROOT))
    old_root = Path((installed or flags).get("--root", AGENT_ROOT))
    if (old_root / "pods").is_dir() and not (root / "pods").is_dir():
        raise InstallRefused(
            f"--root {root} does not contain the node's pods and volumes: drain the node, stop the agent and move {old_root} there"
        )
    if installed and _is_listening(AGENT_PORT) and code_stamp.of_process(systemd_units.main_pid("agent")) != code_stamp.installed():
        _check_agent_release(files.kubeconfig, name)


def _is_listening(port: int) -> bool:
    """Only a process that runs can be too old: the data of a stopped one opens, whichever release has written it."""
    tables = [table.read_text() for table in Path("/proc/net").glob("tcp*")]
    sockets = (line.split() for table in tables for line in table.splitlines())
    return any(fields[1].endswith(f":{port:04X}") and fields[3] == TCP_LISTEN for fields in sockets)


def _ask(kubeconfig: Path, question: Callable[[Client], Awaitable[T]]) -> T:
    async def in_time(client: Client) -> T:
        async with asyncio.timeout(version_skew.ANSWER_SECONDS):
            return await question(client)

    return with_client(kubeconfig, in_time)


def _check_cluster_releases(kubeconfig: Path) -> None:
    """A server that does not answer is as good as stopped, and the installation may be what repairs it."""
    try:
        refusal = _ask(kubeconfig, version_skew.refusal)
    except (MooringsError, OSError):
        return
    if refusal:
        raise InstallRefused(refusal)


def _check_agent_release(kubeconfig: Path, name: str) -> None:
    try:
        node = _ask(kubeconfig, lambda client: client.get(NODES, name))
    except (MooringsError, OSError) as error:
        advice = "If you know that it is, run `systemctl stop moorings-agent`, which leaves the pods running, and repeat this command"
        raise InstallRefused(f"{version_skew.doubt([name])} ({reason_of(error)}). {advice}") from error
    if version_skew.has_old_agent(node):
        raise InstallRefused(f"{version_skew.complaint([name])}: {version_skew.ADVICE}")


def _has_started(data: Path) -> bool:
    """A server makes this key only after it has opened its store, so a first attempt with a wrong store can be corrected."""
    return (data / "pki" / "sa.key").exists()


def _installed_config(data: Path) -> ClusterConfig | None:
    """A missing or broken file must not prevent its own replacement; the server checks its store again as it starts."""
    file = installation.cluster_file(data)
    try:
        return load_file(file) if file else None
    except (MooringsError, FileNotFoundError):
        return None


def _check_store(data: Path, old: StoreConfig | None, new: StoreConfig) -> None:
    in_use = active_store.recorded(data) or active_store.load(data, old or new)
    if in_use.matches(new) or in_use.backend == "memory" or (in_use.is_swapped and new == old):
        return
    choice = active_store.load(data, new)
    if new.backend != in_use.backend or not choice.matches(new) or not asyncio.run(holds_cluster(data, choice)):
        raise InstallRefused(f"server.store does not name the {in_use.backend} store that holds this cluster: {SWAP_ADVICE}")
