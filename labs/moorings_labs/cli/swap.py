"""`moorings swap`: other backends for a running cluster."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from .connection import KUBECONFIG, hosts_kubeconfig, kubeconfig_of, with_client
from .lab_argument import with_lab_argument
from .options import DRY_RUN, FORCE, KEEP, NO_WAIT, TRUST_TRACKING
from .options import given as options_given

if TYPE_CHECKING:
    from moorings_core.ports.client import Client


@click.group()
def swap() -> None:
    """Swap a backend of a running cluster. Example: moorings swap proxy ipvs"""


@swap.command("network")
@click.argument("backend")
@with_lab_argument
@KUBECONFIG
@click.option("--timeout", default=60.0, show_default=True)
@DRY_RUN
def swap_network_command(backend: str, name: str | None, kubeconfig_file: Path | None, timeout: float, dry_run: bool = False) -> None:
    """Swap the network backend without losing packets. Example: moorings swap network routed"""
    from moorings_labs.swap import swap_network

    if dry_run:
        _preview_on_nodes(kubeconfig_of(name, kubeconfig_file), "network", backend)
        return
    _swap_on_nodes("network", swap_network, kubeconfig_of(name, kubeconfig_file), backend, timeout)


@swap.command("proxy")
@click.argument("backend")
@with_lab_argument
@KUBECONFIG
@click.option("--timeout", default=60.0, show_default=True)
@DRY_RUN
def swap_proxy_command(backend: str, name: str | None, kubeconfig_file: Path | None, timeout: float, dry_run: bool = False) -> None:
    """Swap the service proxy without dropping connections. Example: moorings swap proxy ipvs"""
    from moorings_labs.swap import swap_proxy

    if dry_run:
        _preview_on_nodes(kubeconfig_of(name, kubeconfig_file), "services", backend)
        return
    _swap_on_nodes("the proxy", swap_proxy, kubeconfig_of(name, kubeconfig_file), backend, timeout)


swap.add_command(swap_proxy_command, "services")


def _preview(kubeconfig: Path, section: str, choose: Callable[[str], str]) -> None:
    from moorings_labs.swap_preview import preview

    click.echo(asyncio.run(preview(kubeconfig, section, choose)))


def _preview_on_nodes(kubeconfig: Path, section: str, backend: str) -> None:
    from moorings_core.config import with_backend
    from moorings_labs.swap import absent_nodes

    asyncio.run(absent_nodes(kubeconfig))
    _preview(kubeconfig, section, lambda text: with_backend(text, section, backend))


def _swap_on_nodes(
    subject: str, run: Callable[[Path, str, float], Coroutine[None, None, float]], kubeconfig: Path, backend: str, timeout: float
) -> None:
    from moorings_labs.swap import absent_nodes

    asyncio.run(absent_nodes(kubeconfig))  # refuses before anything is written
    seconds = asyncio.run(run(kubeconfig, backend, timeout))
    absent = asyncio.run(absent_nodes(kubeconfig))
    click.echo(f"{subject} is {backend} on all {'Ready ' if absent else ''}nodes after {seconds:.2f} s")
    if absent:
        click.echo(f"not confirmed by {', '.join(absent)}: not Ready", err=True)


@swap.command("store")
@click.argument("backend")
@with_lab_argument
@click.option("-p", "--parameter", "given", multiple=True, metavar="NAME=VALUE", help="parameter of the new store, as in the cluster file")
@KUBECONFIG
@click.option("--timeout", default=120.0, show_default=True)
@DRY_RUN
def swap_store_command(
    backend: str, name: str | None, given: tuple[str, ...], kubeconfig_file: Path | None, timeout: float, dry_run: bool = False
) -> None:
    """Move all objects to another store without losing a write or a watch.

    Example: moorings swap store etcd -p endpoints=https://10.0.0.5:2379 -p ca=/pki/ca.crt -p cert=/pki/client.crt -p key=/pki/client.key
    """
    from moorings_core.config import with_store
    from moorings_labs.swap import swap_store

    if dry_run:
        _preview(kubeconfig_of(name, kubeconfig_file), "server.store", lambda text: with_store(text, backend, _parameters(given)))
        return
    seconds = asyncio.run(swap_store(kubeconfig_of(name, kubeconfig_file), backend, _parameters(given), timeout))
    click.echo(f"the store is {backend} after {seconds:.2f} s")


@swap.command("cloud")
@click.argument("backend")
@with_lab_argument
@click.option("-p", "--parameter", "given", multiple=True, metavar="NAME=VALUE", help="parameter of the new cloud, as in the cluster file")
@click.option("--drain", default=30.0, show_default=True, help="seconds for which a Service keeps its old address after the new one serves")
@KUBECONFIG
@click.option("--timeout", default=900.0, show_default=True)
@DRY_RUN
def swap_cloud_command(
    backend: str,
    name: str | None,
    given: tuple[str, ...],
    drain: float,
    kubeconfig_file: Path | None,
    timeout: float,
    dry_run: bool = False,
) -> None:
    """Move all load balancers to another cloud. Each Service has both addresses until the new one serves.

    Example: moorings swap cloud gce -p project=my-project -p region=europe-west4 -p network=default
    """
    from moorings_labs.lab import find_lab
    from moorings_labs.networking.load_balancer_pool import parameters_in
    from moorings_labs.swap import swap_cloud, with_other_cloud

    from . import lab_argument

    kubeconfig, parameters = kubeconfig_of(name, kubeconfig_file), _parameters(given)
    if hosts_kubeconfig(name, kubeconfig_file) is None:
        parameters = parameters_in(find_lab(lab_argument.resolve(name)).layout, backend, parameters)
    if dry_run:
        _preview(kubeconfig, "cloud", lambda text: with_other_cloud(text, backend, parameters))
        return
    seconds = asyncio.run(swap_cloud(kubeconfig, backend, parameters, drain, timeout))
    click.echo(f"the cloud is {backend} after {seconds:.2f} s, and nothing is left in the one before")


@swap.command("storage")
@click.argument("storage_class", metavar="CLASS")
@click.argument("backend")
@with_lab_argument
@click.option(
    "-p", "--parameter", "given", multiple=True, metavar="NAME=VALUE", help="parameter of the new backend, as in the cluster file"
)
@KEEP
@TRUST_TRACKING
@FORCE
@DRY_RUN
@NO_WAIT
@KUBECONFIG
@click.option("--timeout", default=60.0, show_default=True, help="seconds that the nodes have to start the driver")
def swap_storage_command(storage_class: str, backend: str, name: str | None, kubeconfig_file: Path | None, **options: Any) -> None:
    """Give a StorageClass another backend; its volumes move one after the other while pods run.

    Example: moorings swap storage local btrfs -p poolSize=20Gi
    """
    from moorings_labs.storage import verbs

    parameters, spec = _parameters(options["given"]), options_given(force=options["force"], keepSeconds=options["keep"])
    spec["readAll"] = not options["trust_tracking"]

    async def work(client: Client) -> None:
        moves = await verbs.swap(client, storage_class, backend, parameters, spec, None if options["dry_run"] else options["timeout"])
        await verbs.await_moves(client, moves, wait=options["wait"])
        if options["wait"] and not options["dry_run"]:
            await verbs.confirm_swap(client, storage_class)

    with_client(name, kubeconfig_file, work)


def _parameters(given: tuple[str, ...]) -> dict[str, object]:
    """Return parameters with their values as YAML reads them. Raises UsageError."""
    import yaml

    if wrong := [text for text in given if "=" not in text]:
        raise click.UsageError(f"--parameter {wrong[0]}: expected NAME=VALUE")
    return {key: yaml.safe_load(value) for key, value in (text.split("=", 1) for text in given)}
