"""`moorings install`: makes this host a server or a node: files, a unit for systemd or a process in the foreground, and the wait for it."""

from __future__ import annotations

import asyncio
import ipaddress
import os
import shlex
import socket
import sys
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from urllib.parse import urlsplit

import click

from moorings_core import atomic_files
from moorings_core.api.identity_lease import identity_of
from moorings_core.client.kubeconfig import load
from moorings_core.client.problem_reports import node_problems
from moorings_core.client.resources import NODES
from moorings_core.config import installation, load_text, read
from moorings_core.config.diff import changed_fields
from moorings_core.config.installation import Flags
from moorings_core.config.passwords import extract_passwords
from moorings_core.config.validation import validate
from moorings_core.pki.join_token import JoinToken
from moorings_core.pki.node_credentials import NodeCredentials
from moorings_core.ports.errors import MooringsError

from . import install_checks, install_wait, join, systemd_units
from .admin_connection import cluster_config, with_client
from .host_options import DRY_RUN, is_given
from .node_name import node_name
from .systemd_units import Restart

ETC = installation.CLUSTER_FILE.parent
IDENTITY_FLAGS = ("--data", "--advertise", "--credentials", "--node-name", "--node-ip", "--root")
"""Kept in spite of --reset-flags"""
TOKEN_VARIABLE = "MOORINGS_TOKEN"
DIRECTORY = click.Path(file_okay=False, resolve_path=True, path_type=Path)
FOREGROUND = click.option("--foreground", is_flag=True, help="write no unit: run in the foreground, for any other init system")
WAIT = click.option("--wait", type=click.FloatRange(0), default=120, show_default=True, help="seconds to wait until it is ready; 0: don't")
MORE = click.argument("more", nargs=-1, metavar="[-- FLAGS]", type=click.UNPROCESSED)
RESET = click.option("--reset-flags", is_flag=True, help="drop the FLAGS of earlier installations, except --root")


class NotApplied(MooringsError):
    """The server runs with a cluster file that the rest of the cluster does not follow."""


@click.group()
def command() -> None:
    """Make this host a server or a node. Example: moorings install server --config cluster.yaml"""


@command.command()
@click.option("--config", type=click.Path(exists=True, dir_okay=False, path_type=Path), help=f"the cluster file; it is copied to {ETC}")
@click.option("--data", type=DIRECTORY, default=installation.SERVER_DATA, show_default=True, help="the data directory")
@click.option("--advertise", help="the address at which nodes and pods reach this server; default: that of the default route")
@FOREGROUND
@WAIT
@RESET
@DRY_RUN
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
) -> None:
    """Install the control plane, or change its flags; those that you leave out are kept. FLAGS are further ones of `moorings server`.

    Example: moorings install server --config cluster.yaml --advertise 192.0.2.10
    """
    installed = _installed("server", "data", foreground=foreground)
    given = Flags.parse([*_given("data", data), *_given("advertise", advertise), *_given("config", config), *more])
    flags = _kept(installed, reset=reset_flags).updated(given.values)
    data = Path(flags.get("--data", data)).resolve()
    file = flags.get("--config", installation.CLUSTER_FILE if installation.CLUSTER_FILE.exists() else "")
    text = read(Path(file)) if file else ""
    cluster = validate(text, file or "cluster.yaml").config
    outside = "2001:db8::1" if ":" in cluster.services.cidrs[0] else "192.0.2.1"
    address = _address(flags.get("--advertise") or _own_address(outside, "--advertise"), "--advertise")
    flags = flags.updated({"--data": [str(data)], "--advertise": [address]} | ({"--config": [file]} if file else {}))
    if not foreground:
        install_checks.check_flags("server", flags)
        install_checks.check_server(installed, flags, cluster)
        flags = flags.updated({"--config": [str(installation.CLUSTER_FILE)]})
        systemd_units.require_own_unit("server", flags)
    if dry_run:
        click.echo(f"would start: moorings server {shlex.join(flags.words())}")
        return
    if not foreground:
        atomic_files.write(installation.CLUSTER_FILE, text.encode())
    restart = _start("server", flags, foreground=foreground)
    kubeconfig = data / installation.ADMIN_KUBECONFIG
    if _await("server", kubeconfig, partial(install_wait.server_problem, identity_of(data, address), restart), wait):
        _compare_with_cluster(kubeconfig, text, is_new_file="--config" in given.values)
    click.echo(f"Next: export KUBECONFIG={shlex.quote(str(kubeconfig))}; moorings token create", err=True)


@command.command()
@click.option("--join", "url", metavar="URL", help="an API server, such as https://192.0.2.10:6443; without it --credentials must be there")
@click.option("--token", envvar=TOKEN_VARIABLE, help="from `moorings token create`; or in MOORINGS_TOKEN, which `ps` does not show")
@click.option("--credentials", type=DIRECTORY, default=ETC, show_default=True, help="directory of the node's certificate and key")
@click.option("--node-name", "node", callback=node_name, default=socket.gethostname, show_default="the host's name")
@click.option("--node-ip", "given", multiple=True, help="the node's addresses, IPv4 first; default: the one that reaches the server")
@FOREGROUND
@WAIT
@RESET
@DRY_RUN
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
) -> None:
    """Join a cluster and install the agent, or change its flags; those that you leave out are kept.

    FLAGS are further ones of `moorings agent`.

    Example: moorings install agent --join https://192.0.2.10:6443 --token TOKEN -- --label disk=ssd
    """
    installed = _installed("agent", "credentials", foreground=foreground)
    addresses = [_address(address, "--node-ip") for address in given]
    flags = _kept(installed, reset=reset_flags).updated(Flags.parse([*_given("credentials", credentials), *more]).values)
    files = NodeCredentials(Path(flags.get("--credentials", credentials)))
    if bool(url) != bool(token) or not (url or files.exist()):
        raise click.UsageError(f"give --join and --token, or copy what `moorings credentials {node}` has made to {files.directory}")
    if not is_given("node") and (installed or not token):
        node = files.node_name() or flags.get("--node-name", node)
    extra = Flags.parse(more)
    node = extra.get("--node-name", node)
    url = _server_url(url) if url else load(files.kubeconfig).server
    addresses = addresses or _node_addresses(installed, url)
    addresses = list(dict.fromkeys([*addresses, *extra.values.get("--node-ip", ())]))
    flags = flags.updated({"--credentials": [str(files.directory)], "--node-name": [node], "--node-ip": addresses})
    join_token = _token(token) if token else None
    install_checks.check_agent(installed, flags, joins=bool(token))
    if not foreground:
        install_checks.check_flags("agent", flags)
        systemd_units.require_own_unit("agent", flags)
    if dry_run:
        if join_token and not join.has_joined(files, join_token, node, addresses):
            click.echo(f"would join {url} and write new credentials to {files.directory}")
        click.echo(f"would start: moorings agent {shlex.join(flags.words())}")
        return
    if join_token:
        _join(url, join_token, files, node, addresses)
    restart = _start("agent", flags, foreground=foreground)
    if _await("agent", files.kubeconfig, partial(install_wait.node_problem, node, restart), wait):
        for problem in node_problems(with_client(files.kubeconfig, lambda client: client.get(NODES, node))):
            click.echo(f"warning: {problem}", err=True)


def _installed(role: str, directory_option: str, *, foreground: bool) -> Flags | None:
    """A process in the foreground that is given its own directory has nothing to do with the unit."""
    if not foreground:
        systemd_units.require_systemd()
    return None if foreground and is_given(directory_option) else installation.installed_flags(role)


def _given(option: str, value: object) -> list[str]:
    return [f"--{option}", str(value)] if is_given(option) else []


def _kept(installed: Flags | None, *, reset: bool) -> Flags:
    return Flags({flag: values for flag, values in (installed or Flags()).values.items() if not reset or flag in IDENTITY_FLAGS})


def _node_addresses(installed: Flags | None, url: str) -> list[str]:
    """Return the installed addresses; if the host has lost the first one, the address that reaches the server takes its place."""
    addresses = list((installed or Flags()).values.get("--node-ip", ()))
    if addresses and _is_local(addresses[0]):
        return addresses
    return [_own_address(urlsplit(url).hostname or "", "--node-ip"), *filter(_is_local, addresses)]


def _is_local(address: str) -> bool:
    with suppress(OSError), socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.bind((address, 0))
        return True
    return False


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
    click.echo(f"warning: {message}", err=True)


def _token(text: str) -> JoinToken:
    try:
        return JoinToken.parse(text)
    except ValueError as error:
        raise click.UsageError(f"--token: {error}") from None


def _join(url: str, token: JoinToken, files: NodeCredentials, node: str, addresses: Sequence[str]) -> None:
    if join.has_joined(files, token, node, addresses):
        click.echo(f"{node} has valid credentials of this cluster in {files.directory}; the token is not used", err=True)
        return
    asyncio.run(join.join(url, token, files, node, addresses))
    click.echo(f"{node} has joined; its credentials are in {files.directory}", err=True)


def _server_url(given: str) -> str:
    with suppress(ValueError):
        parts = urlsplit(given if "://" in given else f"https://{given}")
        if parts.scheme == "https" and parts.hostname and not parts.path.strip("/") and not parts.username:
            return f"https://{parts.netloc}" + ("" if parts.port or "://" in given else ":6443")
    raise click.UsageError(f"--join {given}: expected a URL such as https://192.0.2.10:6443")


def _address(given: str, flag: str) -> str:
    try:
        return str(ipaddress.ip_address(given.strip()))
    except ValueError:
        raise click.UsageError(f"{flag} {given}: expected an IP address") from None


def _own_address(towards: str, flag: str) -> str:
    """Return the address that this host would send from; nothing is sent."""
    try:
        family, kind, _, _, target = socket.getaddrinfo(towards, 9, type=socket.SOCK_DGRAM)[0]
        with socket.socket(family, kind) as probe:
            probe.connect(target)
            return str(probe.getsockname()[0])
    except OSError as error:
        raise click.UsageError(f"this host's address is not found ({towards}: {error.strerror}): give {flag}") from None


def _start(role: str, flags: Flags, *, foreground: bool) -> Restart:
    """In the foreground it does not return."""
    words = [sys.executable, "-m", "moorings_core.cli", role, *flags.words()]
    if foreground:
        os.execve(sys.executable, words, {name: value for name, value in os.environ.items() if name != TOKEN_VARIABLE})
    restart = systemd_units.install(role, words)
    click.echo(f"{installation.unit_file(role)} is enabled and started: moorings {role} {shlex.join(flags.words())}", err=True)
    return restart


def _await(role: str, kubeconfig: Path, probe: install_wait.Probe, seconds: float) -> bool:
    """Return whether readiness was checked. Raises NotReady."""
    if seconds:
        asyncio.run(install_wait.until_ready(role, kubeconfig, probe, seconds))
    else:
        click.echo(f"--wait 0: not checking whether the {role} becomes ready", err=True)
    return bool(seconds)
