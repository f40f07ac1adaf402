"""What there is to uninstall: by the units, or by flags and default directories where there is no unit."""

from dataclasses import dataclass
from pathlib import Path

from moorings_core.clusters.install.install_checks import AGENT_ROOT, InstallRefused
from moorings_core.config import installation
from moorings_core.config.installation import Flags
from moorings_core.kubernetes.kubelet.pod_logs.log_paths import LINKS
from moorings_core.kubernetes.store import active_store

ROLES = ("agent", "server", "etcd")
UNIT_MARK = b"# Written by `moorings"
SERVER_MARKS = ("pki/agent-client.crt", active_store.FILE)
AGENT_MARK = LINKS
"""Entries that only moorings makes. They prove whose a directory is, and are deleted last"""


@dataclass(frozen=True, slots=True)
class Installed:
    """units: the roles that have one. The paths are resolved, as the mount table has them; they need not exist."""

    units: tuple[str, ...]
    data: Path
    credentials: Path
    root: Path
    kubelet: Path
    run: Path
    runtime_socket: Path
    cgroup: str

    @property
    def has_agent(self) -> bool:
        """Whether an agent has run here. Without one, the host's pod network and proxy may be standalone ones under a kubelet."""
        return (self.root / AGENT_MARK).is_dir()

    @property
    def has_server(self) -> bool:
        """Whether a server has run here."""
        return any((self.data / mark).exists() for mark in SERVER_MARKS)


def read(given: Flags) -> Installed:
    """Return this host's installation. given: flags that count where no unit has them. Raises InstallRefused."""
    units = tuple(role for role in ROLES if installation.unit_file(role).exists())
    for file in map(installation.unit_file, units):
        if UNIT_MARK not in file.read_bytes():
            raise InstallRefused(f"{file} was not written by moorings: stop and remove it, and give its flags to this command")
    server = given.updated((installation.installed_flags("server") or Flags()).values)
    agent = given.updated((installation.installed_flags("agent") or Flags()).values)
    root = Path(agent.get("--root", AGENT_ROOT)).resolve()
    return Installed(
        units,
        Path(server.get("--data", installation.SERVER_DATA)).resolve(),
        Path(agent.get("--credentials", installation.CLUSTER_FILE.parent)).resolve(),
        root,
        Path(agent.get("--kubelet-dir", root)).resolve(),
        Path(agent.get("--run", "/run/moorings")).resolve(),
        Path(agent.get("--containerd-socket", "/run/containerd/containerd.sock")),
        agent.get("--cgroup"),
    )
