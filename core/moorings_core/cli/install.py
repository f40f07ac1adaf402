"""`moorings install`: makes this host a server or a node: files, a unit for systemd or a process in the foreground, and the wait for it."""

from __future__ import annotations

import shlex
import socket
from importlib import import_module
from pathlib import Path

import click

from moorings_core.base.terminal.plan_review import announce_host
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.clusters.install import agent as agent_installation
from moorings_core.clusters.install import server as server_installation
from moorings_core.clusters.install import systemd_units
from moorings_core.clusters.install.install_checks import InstallRefused
from moorings_core.clusters.install.process import TOKEN_VARIABLE
from moorings_core.config import installation
from moorings_core.config.installation import Flags

from .host_options import is_given
from .node_name import node_name
from .option_types import Seconds
from .options import EXISTING_FILE, Group, with_dry_run

ETC = installation.CLUSTER_FILE.parent
DIRECTORY = click.Path(file_okay=False, resolve_path=True, path_type=Path)
FOREGROUND = click.option(
    "--foreground", is_flag=True, help="run in the foreground instead of installing a systemd unit, for other init systems"
)
WAIT = click.option(
    "--wait", type=Seconds(0), default=120, show_default=True, help="how long to wait until the service is ready; 0: do not wait"
)
MORE = click.argument("more", nargs=-1, metavar="[-- FLAGS]", type=click.UNPROCESSED)
RESET = click.option("--reset-flags", is_flag=True, help="discard the FLAGS of earlier installations, except --root")


@click.group(cls=Group)
def command() -> None:
    """Install a server or a node agent on this host.

    Example: moorings install server --config cluster.yaml
    """


@command.command()
@click.option("--config", type=EXISTING_FILE, help=f"the cluster file; it is copied to {ETC}")
@click.option("--data", type=DIRECTORY, default=installation.SERVER_DATA, show_default=True, help="the data directory")
@click.option("--advertise", help="the address at which nodes and pods reach this server; default: the default route's address")
@FOREGROUND
@WAIT
@RESET
@with_dry_run
@MORE
def server(
    config: Path | None,
    data: Path,
    advertise: str | None,
    foreground: bool,
    wait: float,
    more: tuple[str, ...],
    reset_flags: bool = False,
    dry_run: bool = False,
    output: str = "text",
) -> None:
    """Install the control plane, or change its flags. Flags that you omit keep their values.

    FLAGS are additional flags for `moorings server`.

    Example: moorings install server --config cluster.yaml --advertise 192.0.2.10
    """
    preview = announce_host(dry_run=dry_run, output=output)
    installed = _installed("server", "data", foreground=foreground)
    given = Flags.parse([*_given("data", data), *_given("advertise", advertise), *_given("config", config), *more])
    plan = server_installation.plan(installed, given, data, reset=reset_flags)
    if dry_run or not foreground:  # in the foreground, the program itself reports a wrong flag
        _check_syntax("server", plan.flags)
    if not foreground:
        plan = server_installation.as_unit(installed, plan)
    if dry_run:
        preview.show(_start_step("server", installed, plan.flags))
        return
    kubeconfig = server_installation.install(plan, wait, foreground=foreground)
    click.echo(f"Next: export KUBECONFIG={shlex.quote(str(kubeconfig))}; moorings token create", err=True)


@command.command()
@click.option(
    "--join",
    "url",
    metavar="URL",
    help="the URL of an API server, such as https://192.0.2.10:6443; a node that has already joined needs no token",
)
@click.option(
    "--token", envvar=TOKEN_VARIABLE, help="a token from `moorings token create`; set MOORINGS_TOKEN instead to hide it from `ps`"
)
@click.option("--credentials", type=DIRECTORY, default=ETC, show_default=True, help="directory of the node's certificate and key")
@click.option(
    "--node-name",
    "node",
    callback=node_name,
    default=socket.gethostname,
    show_default="the host's name",
    help="the name of this machine's Node",
)
@click.option("--node-ip", "given", multiple=True, help="the node's addresses, IPv4 first; default: the address that reaches the server")
@FOREGROUND
@WAIT
@RESET
@with_dry_run
@MORE
def agent(
    url: str | None,
    token: str | None,
    credentials: Path,
    node: str,
    given: tuple[str, ...],
    foreground: bool,
    wait: float,
    more: tuple[str, ...],
    reset_flags: bool = False,
    dry_run: bool = False,
    output: str = "text",
) -> None:
    """Join a cluster and install the agent, or change its flags. Flags that you omit keep their values.

    FLAGS are additional flags for `moorings agent`.

    Example: moorings install agent --join https://192.0.2.10:6443 --token TOKEN -- --label disk=ssd
    """
    preview = announce_host(dry_run=dry_run, output=output)
    installed = _installed("agent", "credentials", foreground=foreground)
    flags = Flags.parse([*_given("credentials", credentials), *more])
    request = agent_installation.AgentRequest(flags, credentials, node, is_given("node"), given, url, token)
    plan = agent_installation.plan(installed, request, reset=reset_flags)
    if dry_run or not foreground:  # in the foreground, the program itself reports a wrong flag
        _check_syntax("agent", plan.flags)
    if not foreground:
        agent_installation.check_unit(plan)
    if dry_run:
        steps = []
        if plan.must_join():
            steps.append(PlanStep(str(plan.files.directory), f"credentials from {plan.url}", Method.CREATE))
        if plan.changes_server():
            steps.append(PlanStep("server", f"use {plan.url}", Method.RESTART))
        preview.show(*steps, _start_step("agent", installed, plan.flags))
        return
    agent_installation.install(plan, wait, foreground=foreground)


def _start_step(role: str, installed: Flags | None, flags: Flags) -> PlanStep:
    method = Method.CREATE if installed is None else Method.RESTART
    return PlanStep(role, "start", method, notes=[f"moorings {role} {shlex.join(flags.words())}"])


def _check_syntax(role: str, flags: Flags) -> None:
    """Raise InstallRefused for flags with which "server" or "agent" would not start."""
    command: click.Command = import_module(f"{__package__}.{role}").command
    try:
        command.make_context(role, flags.words(), help_option_names=[])
    except click.UsageError as error:
        advice = "--reset-flags drops the flags of earlier installations"
        raise InstallRefused(f"moorings {role}: {error.format_message()} ({advice})") from None


def _installed(role: str, directory_option: str, *, foreground: bool) -> Flags | None:
    """A process in the foreground that is given its own directory has nothing to do with the unit."""
    if not foreground:
        systemd_units.require_systemd()
    return None if foreground and is_given(directory_option) else installation.installed_flags(role)


def _given(option: str, value: object) -> list[str]:
    return [f"--{option}", str(value)] if is_given(option) else []
