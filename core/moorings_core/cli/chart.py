"""`moorings chart`: what the Helm chart's controller and hooks run."""

from __future__ import annotations

import json
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorings_core.base.terminal.progress import say

from .option_types import ChoiceWithSynonyms
from .options import EXISTING_FILE, STATUS_ADDRESS, Group
from .swap_options import timeout_option

if TYPE_CHECKING:
    from moorings_core.client.http import HttpClient
    from moorings_core.ports.objects import Object
    from moorings_core.swaps.backend_swap import Spec

KUBECONFIG = click.option("--kubeconfig", type=EXISTING_FILE, help="the cluster's kubeconfig; default: the pod's service account")
CONFIG = click.option("--config", type=EXISTING_FILE, required=True, help="the cluster file that the chart has rendered")
PORTS = click.option(
    "--port",
    "ports",
    multiple=True,
    type=ChoiceWithSynonyms("network", "services", proxy="services"),
    help="a backend kind that the chart runs; repeatable",
)


def _json_object(context: click.Context, parameter: click.Parameter, text: str) -> Object:
    with suppress(ValueError, RecursionError):
        if isinstance(value := json.loads(text), dict):
            return value
    raise click.BadParameter("expected a JSON object")


@click.group("chart", cls=Group)
def command() -> None:
    """Run the controller and the hooks of the Helm chart. The chart's pods call these commands.

    Example: moorings chart apply --config cluster.yaml
    """


@command.command()
@KUBECONFIG
@CONFIG
@PORTS
@click.option("--migration", is_flag=True, help="allow evicting and creating pods, which a swap to or from another CNI plugin needs")
@STATUS_ADDRESS
def controller(kubeconfig: Path | None, config: Path, ports: tuple[str, ...], migration: bool, status_address: str) -> None:
    """Store the cluster file if the cluster has none, and run swaps until stopped.

    Example: moorings chart controller --config cluster.yaml --port network
    """
    from moorings_core.base.supervise import until_stopped
    from moorings_core.processes.standalone.controller import port_steps, serve

    steps = port_steps(ports, migration=migration)
    _run(kubeconfig, lambda client: until_stopped(serve(client, config.read_text(), steps, status_address)))


@command.command()
@KUBECONFIG
@CONFIG
@PORTS
@click.option("--daemon-set", "daemon_sets", multiple=True, help="wait for this DaemonSet before a swap; repeatable")
@timeout_option(120.0)
def apply(kubeconfig: Path | None, config: Path, ports: tuple[str, ...], daemon_sets: tuple[str, ...], timeout: float) -> None:
    """Store changed values, and swap the backends whose values have changed.

    Example: moorings chart apply --config cluster.yaml --port network
    """
    from moorings_core.processes.standalone import values
    from moorings_core.processes.standalone.rollout import wait_for_rollouts
    from moorings_core.swaps import swapping

    async def work(client: HttpClient) -> None:
        async def swap(spec: Spec) -> None:
            await wait_for_rollouts(client, client.credentials.namespace, daemon_sets)
            await swapping.follow(client, spec | {"timeoutSeconds": timeout}, say)

        await values.apply(client, config.read_text(), ports, swap)

    _run(kubeconfig, work)


@command.command()
@KUBECONFIG
@click.option(
    "--port",
    "ports",
    multiple=True,
    type=ChoiceWithSynonyms("network", "services", "cloud", proxy="services"),
    help="what runs on nodes; repeatable",
)
@timeout_option(240.0, "seconds to wait for the nodes")
def uninstall(kubeconfig: Path | None, ports: tuple[str, ...], timeout: float) -> None:
    """Remove the chart's rules, routes and files from all nodes. The command refuses while pods use the network.

    Example: moorings chart uninstall --port network --port services
    """
    from moorings_core.processes.standalone.uninstall import uninstall as run

    _run(kubeconfig, lambda client: run(client, ports, timeout, say))


@command.command()
@KUBECONFIG
@click.option("--image", required=True, help="the image of moorings, for the mover pods")
@click.option("--pull-policy", default="IfNotPresent", show_default=True, help="the imagePullPolicy of the mover pods")
@click.option("--pull-secret", "pull_secrets", multiple=True, help="a Secret for the image, in each claim's namespace; repeatable")
@click.option("--resources", default="{}", callback=_json_object, metavar="JSON", help="the resources of a mover's container")
@STATUS_ADDRESS
def moves(
    kubeconfig: Path | None, image: str, pull_policy: str, pull_secrets: tuple[str, ...], resources: Object, status_address: str
) -> None:
    """Carry out VolumeMoves under upstream's Kubernetes until stopped.

    Example: moorings chart moves --image localhost/moorings:0.5.0
    """
    from moorings_core.base.supervise import until_stopped
    from moorings_core.processes.standalone.moves import serve
    from moorings_core.volumes.controllers.moves.upstream.movers import MoverImage
    from moorings_core.volumes.controllers.moves.upstream.switch import Recreating

    switch = Recreating(MoverImage(image, pull_policy, pull_secrets, resources))
    _run(kubeconfig, lambda client: until_stopped(serve(client, switch, status_address)))


@command.command("moves-ended")
@KUBECONFIG
def moves_ended(kubeconfig: Path | None) -> None:
    """Fail while a VolumeMove needs the controller, which must not be uninstalled then.

    Example: moorings chart moves-ended
    """
    from moorings_core.processes.standalone.moves import require_idle

    _run(kubeconfig, require_idle)


@command.command()
@KUBECONFIG
@click.option("--metadata", required=True, callback=_json_object, metavar="JSON", help="the metadata of this pod, which name its move")
@click.option("--address", required=True, help="the address of this pod")
def mover(kubeconfig: Path | None, metadata: Object, address: str) -> None:
    """Copy a volume in a mover pod until stopped. The controller of moves creates such pods.

    Example: moorings chart mover --metadata '{"name": "move-1"}' --address 10.244.1.7
    """
    from moorings_core.base.supervise import supervise, until_stopped
    from moorings_core.volumes.mover import in_pod

    _run(kubeconfig, lambda client: until_stopped(supervise("mover", lambda: in_pod.run(client, {"metadata": metadata}, address))))


def _run(kubeconfig: Path | None, work: Callable[[HttpClient], Awaitable[None]]) -> None:
    import asyncio

    from moorings_core.base.log import setup_logging
    from moorings_core.processes.standalone.connection import connect

    async def connected() -> None:
        async with connect(kubeconfig, "moorings-controller") as client:
            await work(client)

    setup_logging("INFO")
    asyncio.run(connected())
