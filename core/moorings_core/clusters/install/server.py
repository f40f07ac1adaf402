"""Installs a server: `plan` works out its flags and changes nothing, `install` starts it."""

from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from moorings_core.base import atomic_files
from moorings_core.base.terminal.progress import say
from moorings_core.client.admin_client import cluster_config, with_client
from moorings_core.clusters.restarts import applied_settings
from moorings_core.config import installation, load_text, read_stored
from moorings_core.config.diff import changed_fields
from moorings_core.config.installation import Flags
from moorings_core.config.passwords import extract_passwords
from moorings_core.config.typed_text import as_typed
from moorings_core.config.validation import validate
from moorings_core.kubernetes.api.identity_lease import identity_of
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError

from . import host_addresses, install_checks, install_wait, process, systemd_units


class NotApplied(MooringsError):
    """The server runs with a cluster file that the rest of the cluster does not follow."""


@dataclass(frozen=True, slots=True)
class ServerPlan:
    """How the server will run. text: its cluster file."""

    flags: Flags
    text: str
    config: ClusterConfig
    is_new_file: bool


def plan(installed: Flags | None, given: Flags, data: Path, *, reset: bool) -> ServerPlan:
    """Merge the given flags into the installed ones. data: the default directory. Raises BadArgument, ConfigError."""
    flags = process.kept_flags(installed, reset=reset).updated(given.values)
    data = Path(flags.get("--data", data)).resolve()
    file = flags.get("--config", installation.CLUSTER_FILE if installation.CLUSTER_FILE.exists() else "")
    text = read_stored(Path(file)) if file else ""
    is_in_use = _runs_with(text, data)
    if not is_in_use:
        text = as_typed(text, file)
    cluster, warnings = validate(text, file or "cluster.yaml", is_in_use=is_in_use)
    for warning in warnings:
        say(f"warning: {warning}")
    outside = "2001:db8::1" if ":" in cluster.services.cidrs[0] else "192.0.2.1"
    address = host_addresses.parse(flags.get("--advertise") or host_addresses.own_address(outside, "--advertise"), "--advertise")
    flags = flags.updated({"--data": [str(data)], "--advertise": [address]} | ({"--config": [file]} if file else {}))
    return ServerPlan(flags, text, cluster, is_new_file="--config" in given.values)


def _runs_with(text: str, data: Path) -> bool:
    """Whether an existing server has this cluster file, as in an upgrade. One in the foreground has no installed copy to compare with."""
    if not (data / "pki" / "ca.crt").exists():
        return False
    try:
        return read_stored(installation.CLUSTER_FILE) == text
    except FileNotFoundError:
        return True
    except MooringsError:  # a damaged copy is being replaced
        return False


def as_unit(installed: Flags | None, server: ServerPlan) -> ServerPlan:
    """Return the plan for systemd, with the installed copy of the cluster file. Raises InstallRefused."""
    install_checks.check_server(installed, server.flags, server.config)
    flags = server.flags.updated({"--config": [str(installation.CLUSTER_FILE)]})
    systemd_units.require_own_unit("server", flags)
    return replace(server, flags=flags)


def install(server: ServerPlan, wait: float, *, foreground: bool) -> Path:
    """Start the server and return the administrator's kubeconfig. Raises NotReady, NotApplied."""
    data = Path(server.flags.get("--data"))
    if not foreground:
        atomic_files.write(installation.CLUSTER_FILE, server.text.encode())
        if server.is_new_file:  # it is meant as a whole
            (data / applied_settings.FILE).unlink(missing_ok=True)
    restart = process.start("server", server.flags, foreground=foreground)
    kubeconfig = data / installation.ADMIN_KUBECONFIG
    probe = partial(install_wait.server_problem, identity_of(data, server.flags.get("--advertise")), restart)
    if process.await_ready("server", kubeconfig, probe, wait):
        _compare_with_cluster(kubeconfig, applied_settings.in_force(server.text, data), is_new_file=server.is_new_file)
    return kubeconfig


def _compare_with_cluster(kubeconfig: Path, text: str, *, is_new_file: bool) -> None:
    """Agents follow the ConfigMap. It is left to `moorings apply`, because a change there can start swaps and volume moves."""
    changes = changed_fields(with_client(kubeconfig, cluster_config), load_text(extract_passwords(text)[0]))
    changes = [change for change in changes if not change.path.startswith("lab.")]
    if not changes:
        return
    lines = "".join(f"  {change}\n" for change in changes)
    advice = f"To apply it to the whole cluster: moorings apply -f {installation.CLUSTER_FILE}"
    message = f"the server runs with this cluster file, but the cluster's configuration differs from it:\n{lines}{advice}"
    if is_new_file and any(not change.path.startswith("server.") for change in changes):
        raise NotApplied(message)
    say(f"warning: {message}")
