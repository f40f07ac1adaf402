"""`moorings_labs.cli.connection`: the API of the cluster that a verb means."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import TYPE_CHECKING

from moorings_core.cli import cluster_options
from moorings_core.cli.cluster_options import ChosenCluster

if TYPE_CHECKING:
    from moorings_core.ports.client import Client

KUBECONFIG = cluster_options.KUBECONFIG


def kubeconfig_of(lab: str | None, given: Path | None) -> Path:
    """Return the kubeconfig of a cluster: the one given, this server's, or a lab's."""
    return ChosenCluster(lab, given).kubeconfig()


def with_client(lab: str | None, given: Path | None, work: Callable[[Client], Awaitable[object]]) -> None:
    """Do something with a client of the cluster."""
    ChosenCluster(lab, given).run(work)
