"""The labs and the server of this machine, among which commands choose. Labs come by the entry point group moorings.kubeconfig."""

import os
from collections.abc import Mapping
from importlib import import_module
from pathlib import Path
from typing import Any, Protocol, cast

from moorings_core.ports.errors import MooringsError

from . import installation
from .backends import installed


class NoLabs(MooringsError):
    """A lab is named where labs are not installed."""

    exit_code = 2


class Labs(Protocol):
    """The module of the entry point "lab"."""

    def names(self) -> list[str]:
        """Return the names of this machine's labs."""

    def resolve(self, name: str | None) -> str:
        """Return the name of a lab; None means the default one."""

    def lab_of(self, kubeconfig: Path) -> str | None:
        """Return the lab that a kubeconfig's current context leads to, if any."""

    def exists(self, lab: str) -> bool:
        """Whether this machine has a lab of that name."""

    def cluster_name(self, lab: str) -> str:
        """Return the metadata.name of a lab's cluster file."""

    def kubeconfig(self, lab: str) -> Path:
        """Return the administrator's kubeconfig of a lab."""

    def require_command(self, lab: str, command: str) -> None:
        """Raise MooringsError if a command, such as "volume move", needs moorings' core, and the lab runs another."""

    def cluster_file(self, lab: str) -> Path:
        """Return the cluster file that a lab was made from."""

    def server_data(self, lab: str) -> Path:
        """Return the data directory of a lab's first server."""

    def log_files(self, lab: str) -> list[tuple[str, Path]]:
        """Return the logs of a lab's components, each with the name of its node."""

    def default_parameters(self, lab: str, port: str, backend: str) -> dict[str, object]:
        """Return the parameters that a backend has in a lab unless they are given."""

    async def prepare_storage(self, lab: str, backend: str, parameters: Mapping[str, object], *, dry_run: bool) -> dict[str, object]:
        """Return the parameters that a storage backend has in a lab, and start the servers that the lab provides for it."""

    def site(self, lab: str, text: str, source: str) -> Any:
        """Return the `clusters.apply.site.Site` of a lab that is to follow a cluster file."""

    def topologies(self) -> dict[str, Path]:
        """Return the bundled cluster files by name."""


def labs(lab: str | None) -> Labs:
    """Return what the labs provide. lab: for the error. Raises NoLabs."""
    entry = installed("kubeconfig").get("lab")
    if entry is None:
        raise NoLabs(f"{f'{lab}: ' if lab else ''}labs are not installed here; use --kubeconfig")
    return cast("Labs", import_module(entry.value.partition(":")[0]))


def lab_names() -> list[str]:
    """Return the names of this machine's labs; none if labs are not installed."""
    return labs(None).names() if "lab" in installed("kubeconfig") else []


def bundled_cluster_files() -> dict[str, Path]:
    """Return the cluster files that come with the labs, by name."""
    return labs(None).topologies() if "lab" in installed("kubeconfig") else {}


def lab_of(kubeconfig: Path) -> str | None:
    """Return the lab that a kubeconfig's current context leads to, if any."""
    return labs(None).lab_of(kubeconfig) if "lab" in installed("kubeconfig") else None


def server_kubeconfig() -> Path | None:
    """Return the administrator's kubeconfig if this host is a server and the user may see it."""
    kubeconfig = installation.admin_kubeconfig()
    return kubeconfig if os.access(kubeconfig, os.R_OK) else None
