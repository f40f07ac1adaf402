"""The API of the cluster that a verb means: a lab's, or that of a kubeconfig."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import TYPE_CHECKING

import click

from . import lab_argument

if TYPE_CHECKING:
    from moorings_core.ports.client import Client

KUBECONFIG = click.option(
    "--kubeconfig",
    "kubeconfig_file",
    type=click.Path(exists=True, dir_okay=False, path_type=Path),
    help="kubeconfig of a cluster that was not created by `moorings up`; default on a server without labs: its own",
)


def hosts_kubeconfig(lab: str | None, given: Path | None) -> Path | None:
    """Return the kubeconfig if a verb means a cluster on hosts: the one given, or this server's if there are no labs."""
    from moorings_core.config.kubeconfig_choice import server_kubeconfig
    from moorings_labs import layout

    if given is not None or lab is not None:
        return given
    kubeconfig = server_kubeconfig()
    return kubeconfig if kubeconfig and not list(layout.all_labs()) else None


def kubeconfig_of(lab: str | None, given: Path | None) -> Path:
    """Return the kubeconfig of a cluster: the one given, this server's, or a lab's."""
    return hosts_kubeconfig(lab, given) or lab_argument.kubeconfig(lab_argument.resolve(lab))


def with_client(lab: str | None, given: Path | None, work: Callable[[Client], Awaitable[object]]) -> None:
    """Do something with a client of the cluster."""
    from moorings_core.cli.admin_connection import connected

    asyncio.run(connected(kubeconfig_of(lab, given), work))
