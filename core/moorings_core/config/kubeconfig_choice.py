"""The kubeconfig that a backend's verb uses. Labs provide theirs by the entry point group moorings.kubeconfig."""

from __future__ import annotations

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

    def kubeconfig(self, lab: str | None) -> Path:
        """Return the administrator's kubeconfig of a lab; None means the default one."""

    def default_parameters(self, lab: str | None, port: str, backend: str) -> dict[str, object]:
        """Return the parameters that a backend has in a lab unless they are given."""

    async def prepare_storage(self, lab: str | None, backend: str, parameters: Mapping[str, object], *, dry_run: bool) -> dict[str, object]:
        """Return the parameters that a storage backend has in a lab, and start the servers that the lab provides for it."""

    def site(self, lab: str | None, text: str, source: str) -> Any:
        """Return the `operations.apply.site.Site` of the lab that a cluster file is meant for."""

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


def kubeconfig_of(lab: str | None, given: Path | None) -> Path:
    """Return the kubeconfig of a verb's cluster: the one given, a lab's, the user's own, or this server's. Raises MooringsError."""
    if given is not None:
        return given
    if lab is None:
        own = Path(os.environ.get("KUBECONFIG") or "~/.kube/config").expanduser()
        return own if os.environ.get("KUBECONFIG") or own.exists() else server_kubeconfig() or own
    return labs(lab).kubeconfig(lab)


def server_kubeconfig() -> Path | None:
    """Return the administrator's kubeconfig if this host is a server and the user may see it."""
    kubeconfig = installation.admin_kubeconfig()
    return kubeconfig if os.access(kubeconfig, os.R_OK) else None
