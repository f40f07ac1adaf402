"""`moorings up`: creates a lab, or completes one."""

from __future__ import annotations

import asyncio
import gc
import os
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorings_core.base.terminal.signals import ended_by_signals
from moorings_core.cli.cluster_file_argument import ClusterFile
from moorings_core.cli.options import WAIT

from .kubernetes_option import KUBERNETES
from .lab_argument import with_lab_argument

if TYPE_CHECKING:
    from moorings_core.ports.cluster import PublishedPort
    from moorings_labs.lab import Lab
    from moorings_labs.platform_record import Like


@click.command()
@click.option(
    "-f",
    "--file",
    "file",
    type=ClusterFile(),
    help="cluster file, `-` for standard input, or a name from `moorings examples`; default: one server and three nodes",
)
@with_lab_argument
@WAIT
@click.option("--retain", is_flag=True, help="keep an incomplete lab when `up` fails or is interrupted")
@click.option(
    "--kubeconfig", type=click.Path(dir_okay=False, path_type=Path), help="add the context to this file; default: your kubeconfig"
)
@click.option("-p", "--port", "ports", multiple=True, metavar="HOST:NODE", help="publish a node's port on this machine's 127.0.0.1")
@click.option("--merge/--no-merge", default=True, help="add the lab's context to your kubeconfig")
@click.option(
    "--like",
    type=click.Choice(["gce", "aws", "metal"]),
    help="imitate this platform, with a client outside the cluster; the lab's egress is closed",
)
@click.option("--empty", is_flag=True, help="with --like: create no cluster, to rehearse `moorings cluster create`; implied by `machines`")
@click.option("--hosts", type=click.IntRange(1, 100), help="with --like metal: the number of bare hosts; default with --empty: 3")
@click.option(
    "--failures",
    type=click.Path(file_okay=False, path_type=Path),
    default="lab-failures",
    show_default=True,
    help="where a new lab that fails to start leaves its logs and objects",
)
@KUBERNETES
def up(
    file: Path | None,
    name: str | None,
    wait: float,
    retain: bool,
    kubeconfig: Path | None,
    ports: tuple[str, ...],
    merge: bool,
    like: Like | None = None,
    empty: bool = False,
    hosts: int | None = None,
    failures: Path | None = None,
    kubernetes: str | None = None,
) -> None:
    """Create a lab, or complete an existing one. After a reboot, `moorings up LAB` starts all of its nodes.

    In a running lab it restarts the servers and agents that run other code than is installed, one at a time. Pods keep running.

    It returns when the nodes are Ready and their storage can be used. The name is the cluster file's metadata.name unless you give one.
    The context moorings-LAB is added to your kubeconfig. The lab reaches what this machine reaches, unless the file has
    `lab.egress: closed` or MOORINGS_LAB_EGRESS is `closed`.

    Example: moorings up -f cluster.yaml -p 8080:30080
    """
    from moorings_labs.rootless import entry

    with suppress(entry.Unavailable):  # reported below, after any mistakes in the arguments
        entry.join()
    _start_network_builder()
    from moorings_core.config import read
    from moorings_core.config.lab_manifests import with_absolute_manifests
    from moorings_labs import layout
    from moorings_labs.host import doctor
    from moorings_labs.lifecycle import lab_lifecycle, preflight, rootless_limits

    from . import lab_argument, like_options

    publish = _published(ports)
    if file is None:
        _refuse_file_as_name(click.get_current_context().params.get("lab") or "")
    text = read(file) if file else ""
    config = lab_lifecycle.check(_with_version(text, kubernetes, str(file)), str(file or "cluster.yaml"))
    entry.join()
    entry.join_existing()
    doctor.require(doctor.BEFORE_UP)
    unnamed = name is None
    name = config.name if name is None else lab_argument.resolve(name)
    if file is None and layout.load(name) is not None:
        text = layout.find(name).cluster_file.read_text()  # a lab that is there stays as it is
    elif file is None and name in lab_argument.topologies():
        click.echo(f"note: this creates the default lab under the name {name}; the example is `moorings up -f {name}`", err=True)
    elif layout.load(name) is not None:
        _refuse_empty_file(name, text, str(file))
    text = lab_argument.with_its_kubernetes(name, text) if kubernetes is None else _with_version(text, kubernetes, str(file))
    blueprint = like_options.blueprint(name, text, config if file else None, like, empty=empty, hosts=hosts or 0)
    text = blueprint.text if blueprint else rootless_limits.with_default_storage(text)
    preflight.check(name, text, str(file or "cluster.yaml"))
    if file:
        text = with_absolute_manifests(text, file)
    if blueprint and blueprint.platform.is_empty:
        like_options.fetch_host_wheels(blueprint.platform.like, config)
    create = blueprint.up if blueprint else lab_lifecycle.up
    begun: list[str] = []
    with ended_by_signals(), _undone_on_failure(name, begun, failures, retain=retain):
        lab = asyncio.run(create(name, text, wait, unnamed=unnamed, publish=publish, begun=begun.append))
    if not begun:
        from moorings_labs.faults import keeper_process

        asyncio.run(keeper_process.restart_outdated(lab.layout))
    if lab.servers:
        _say_how_to_use(lab, kubeconfig, merge)
        _say_how_to_reach_ingresses(lab)
    if lab.platform:
        like_options.say_how_to_use(lab, file)
    gc.freeze()  # the process is about to end, and its last collections would visit every imported object


@contextmanager
def _undone_on_failure(name: str, begun: list[str], failures: Path | None, *, retain: bool) -> Iterator[None]:
    """Save and remove a lab whose creation fails in the block. begun: gets the name if the lab is new."""
    from moorings_labs import layout

    started = time.time()
    try:
        yield
    except BaseException as error:
        try:
            if begun and failures and isinstance(error, Exception):
                _save_failure(name, failures, started, error)
        finally:
            if begun and not retain and layout.load(name) is not None:
                _undo(name)
                _without_hint_at_logs(error)
        raise


def _with_version(text: str, version: str | None, source: str) -> str:
    from moorings_core.config import lab_kubernetes

    return text if version is None else lab_kubernetes.with_version(text, version, source)


def _published(ports: tuple[str, ...]) -> list[PublishedPort]:
    from moorings_core.config import published_ports

    try:
        return [published_ports.parse(port) for port in ports]
    except ValueError as error:
        raise click.UsageError(f"--port: {error}") from error


def _refuse_empty_file(name: str, text: str, source: str) -> None:
    """An empty file creates the default lab, and may be given again for that lab. It must not reset any other."""
    from moorings_core.config import ConfigError, require_document, with_lab
    from moorings_labs import layout
    from moorings_labs.lifecycle import lab_site, rootless_limits

    try:
        require_document(text, source)
    except ConfigError:
        if lab_site.planned_changes(layout.find(name), with_lab(rootless_limits.with_default_storage(text))):
            raise


def _refuse_file_as_name(word: str) -> None:
    """Raise UsageError for `up cluster.yaml`, which would create the default lab. A lab may still have such a name if no file has it."""
    from moorings_labs import layout

    if not word.endswith((".yaml", ".yml")) or ("/" not in word and layout.load(word) is not None):
        return
    advice = f"the argument is the lab's name; to use a cluster file, run `moorings up -f {word}`"
    if "/" in word or os.path.isfile(word):
        raise click.UsageError(advice)
    click.echo(f"note: {advice}", err=True)


def _start_network_builder() -> None:
    """It imports pyroute2 while this process imports the rest."""
    from moorings_core.kernel.wiring import process
    from moorings_labs.host import netns_exec

    if os.geteuid() == 0:
        click.get_current_context().with_resource(process.running(netns_exec.outer_mount_namespace()))


def _save_failure(name: str, root: Path, started: float, error: Exception) -> None:
    """Export a lab in which a node has started. Before that, or behind the machine's firewall, the error says all there is."""
    from moorings_core.base.terminal.progress import say
    from moorings_labs import layout
    from moorings_labs.access.reachability import Filtered
    from moorings_labs.picture.timeline_page import Failure
    from moorings_labs.pytest_support import failure_folder

    if isinstance(error, Filtered) or layout.load(name) is None or not any(layout.find(name).root.glob("nodes/*/logs/*.log")):
        return
    failure = Failure(f"up {name}", started, None, time.time(), str(error), str(error))
    try:
        say("the lab's logs and objects are saved: " + "\n".join(failure_folder.write(root.absolute(), [name], failure)))
    except Exception as problem:  # it would hide why `up` failed
        say(f"the folder in {root} is incomplete: {problem}")


def _without_hint_at_logs(error: BaseException) -> None:
    """They have gone with the lab."""
    text, hint, _ = str(error).partition("Next: moorings logs ")
    if hint and len(error.args) == 1:
        error.args = (f"{text}Next: run `up` with --retain, and then `moorings logs`",)


def _undo(name: str) -> None:
    from moorings_core.base.terminal.progress import say, step
    from moorings_labs import layout
    from moorings_labs.lifecycle import lab_lifecycle

    try:
        with step("undoing the incomplete `up` (--retain keeps it)"):
            asyncio.run(lab_lifecycle.down(name))
    except BaseException:
        if layout.load(name) is not None:
            say(f"lab {name} is partly removed: `moorings down {name}` removes the rest")
        raise


def _say_how_to_use(lab: Lab, kubeconfig: Path | None, merge: bool) -> None:
    from moorings_core.base.terminal.progress import say
    from moorings_labs.access import kubeconfig_contexts

    places = kubeconfig_contexts.places(kubeconfig, os.environ) if merge else []
    kubeconfig_contexts.say_added(lab.layout, places, kubeconfig_contexts.add(lab.layout, places))
    say(f"\nTry: export KUBECONFIG={lab.layout.kubeconfig}; kubectl get nodes")


def _say_how_to_reach_ingresses(lab: Lab) -> None:
    if lab.config.gateway.backend != "none":
        from moorings_core.base.terminal.progress import say
        from moorings_labs.access import ingress_address

        say(asyncio.run(ingress_address.how_to_reach(lab.layout)))
