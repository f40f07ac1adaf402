"""`moorings install`: makes this host a server or a node: files, a unit for systemd or a process in the foreground, and the wait for it."""

from __future__ import annotations

import asyncio
import ipaddress
import os
import socket
import sys
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from pathlib import Path
from urllib.parse import urlsplit

import click

from moorings_core import atomic_files
from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import KubeconfigError, load
from moorings_core.client.resources import NODES
from moorings_core.config import read
from moorings_core.config.validation import validate
from moorings_core.pki.join_token import JoinToken
from moorings_core.pki.node_credentials import NodeCredentials
from moorings_core.ports.errors import ApiError, MooringsError

from . import join, systemd_units
from .admin_connection import connected
from .node_name import node_name

ETC, DATA = Path("/etc/moorings"), Path("/var/lib/moorings/server")
POLL_SECONDS = 0.2
TOKEN_VARIABLE = "MOORINGS_TOKEN"
DIRECTORY = click.Path(file_okay=False, resolve_path=True, path_type=Path)
FOREGROUND = click.option("--foreground", is_flag=True, help="write no unit: run in the foreground, for any other init system")
WAIT = click.option("--wait", type=click.FloatRange(0), default=120, show_default=True, help="seconds to wait until it is ready; 0: don't")
MORE = click.argument("more", nargs=-1, metavar="[-- FLAGS]", type=click.UNPROCESSED)


class NotReady(MooringsError):
    """What was installed has not become ready."""

    exit_code = 3


@click.group()
def command() -> None:
    """Make this host a server or a node. Example: moorings install server --config cluster.yaml"""


@command.command()
@click.option("--config", type=click.Path(exists=True, dir_okay=False, path_type=Path), help=f"the cluster file; it is copied to {ETC}")
@click.option("--data", type=DIRECTORY, default=DATA, show_default=True)
@click.option("--advertise", help="the address at which nodes and pods reach this server; default: that of the default route")
@FOREGROUND
@WAIT
@MORE
def server(config: Path | None, data: Path, advertise: str | None, foreground: bool, wait: float, more: tuple[str, ...]) -> None:
    """Install the control plane, or change its flags. FLAGS are further ones of `moorings server`.

    Example: moorings install server --config cluster.yaml --advertise 192.0.2.10
    """
    installed = ETC / "cluster.yaml"
    file = config or (installed if installed.exists() else None)
    text = read(file) if file else ""
    is_six = ":" in validate(text, str(file or "cluster.yaml")).config.services.cidrs[0]
    address = _address(advertise, "--advertise") if advertise else _own_address("2001:db8::1" if is_six else "192.0.2.1", "--advertise")
    if not foreground:
        systemd_units.require_systemd()
        atomic_files.write(file := installed, text.encode())
    flags = [*(("--config", str(file)) if file else ()), "--data", str(data), "--advertise", address, *more]
    _start("server", flags, foreground=foreground)
    _await("server", data / "pki" / "admin.kubeconfig", _server_problem, wait)
    click.echo(f"Next: export KUBECONFIG={data}/pki/admin.kubeconfig; moorings token create", err=True)


@command.command()
@click.option("--join", "url", metavar="URL", help="an API server, such as https://192.0.2.10:6443; without it --credentials must be there")
@click.option("--token", envvar=TOKEN_VARIABLE, help="from `moorings token create`; or in MOORINGS_TOKEN, which `ps` does not show")
@click.option("--credentials", type=DIRECTORY, default=ETC, show_default=True, help="directory of the node's certificate and key")
@click.option("--node-name", "node", callback=node_name, default=socket.gethostname, show_default="the host's name")
@click.option("--node-ip", "given", multiple=True, help="the node's addresses, IPv4 first; default: the one that reaches the server")
@FOREGROUND
@WAIT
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
) -> None:
    """Join a cluster and install the agent, or change its flags. FLAGS are further ones of `moorings agent`.

    Example: moorings install agent --join https://192.0.2.10:6443 --token TOKEN -- --label disk=ssd
    """
    files = NodeCredentials(credentials)
    if bool(url) != bool(token) or not (url or files.exist()):
        raise click.UsageError(f"give --join and --token, or copy what `moorings credentials {node}` has made to {credentials}")
    if not foreground:
        systemd_units.require_systemd()
    url = _server_url(url) if url else load(files.kubeconfig).server
    addresses = [_address(each, "--node-ip") for each in given] or [_own_address(urlsplit(url).hostname or "", "--node-ip")]
    if token:
        _join(url, token, files, node, addresses)
    flags = ["--credentials", str(credentials), "--node-name", node, *(word for each in addresses for word in ("--node-ip", each))]
    _start("agent", [*flags, *more], foreground=foreground)
    _await("agent", files.kubeconfig, lambda client: _node_problem(client, node), wait)


def _join(url: str, text: str, files: NodeCredentials, node: str, addresses: Sequence[str]) -> None:
    try:
        token = JoinToken.parse(text)
    except ValueError as error:
        raise click.UsageError(f"--token: {error}") from None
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


def _start(role: str, flags: list[str], *, foreground: bool) -> None:
    """In the foreground it does not return."""
    words = [sys.executable, "-m", "moorings_core.cli", role, *flags]
    if foreground:
        os.execve(sys.executable, words, {name: value for name, value in os.environ.items() if name != TOKEN_VARIABLE})
    click.echo(f"{systemd_units.install(role, words)} is enabled and started", err=True)


def _await(role: str, kubeconfig: Path, problem_of: Callable[[HttpClient], Awaitable[str]], seconds: float) -> None:
    problem = "no answer"

    async def poll() -> None:
        nonlocal problem
        async with asyncio.timeout(seconds):
            while problem := await _ask(kubeconfig, problem_of):
                await asyncio.sleep(POLL_SECONDS)

    try:
        if seconds:
            asyncio.run(poll())
    except TimeoutError:
        raise NotReady(f"the {role} is not ready after {seconds:g}s: {problem}. Next: journalctl -u moorings-{role}") from None


async def _ask(kubeconfig: Path, problem_of: Callable[[HttpClient], Awaitable[str]]) -> str:
    try:
        return await connected(kubeconfig, problem_of)
    except (ApiError, KubeconfigError, OSError) as error:
        return str(error)


async def _server_problem(client: HttpClient) -> str:
    answer = await client.raw("GET", "/readyz")
    return "" if answer.status == 200 else answer.body.decode(errors="replace")


async def _node_problem(client: HttpClient, name: str) -> str:
    conditions = ((await client.get(NODES, name)).get("status") or {}).get("conditions") or ()
    return next(("" if c["status"] == "True" else str(c.get("message")) for c in conditions if c["type"] == "Ready"), "no status yet")
