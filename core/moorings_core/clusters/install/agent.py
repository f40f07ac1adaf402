"""Installs an agent: `plan` works out its flags and changes nothing, `install` joins the cluster and starts it."""

import asyncio
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from moorings_core.base.command_errors import BadArgument
from moorings_core.base.pki.join_token import JoinToken
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.base.terminal.progress import say
from moorings_core.base.values.taints import parse_taint
from moorings_core.client.admin_client import with_client
from moorings_core.client.kubeconfig import load
from moorings_core.client.problem_reports import node_problems
from moorings_core.client.resources import NODES
from moorings_core.config.installation import Flags
from moorings_core.ports.objects import Object, name_of, spec_of

from . import host_addresses, install_checks, install_wait, join, process, systemd_units


@dataclass(frozen=True, slots=True)
class AgentRequest:
    """What the user asks for. credentials: the default directory; node: the host's name unless `is_named`."""

    flags: Flags
    credentials: Path
    node: str
    is_named: bool
    addresses: Sequence[str]
    url: str | None
    token: str | None


@dataclass(frozen=True, slots=True)
class AgentPlan:
    """How the agent will join and run."""

    flags: Flags
    files: NodeCredentials
    node: str
    addresses: Sequence[str]
    url: str
    token: JoinToken | None

    def must_join(self) -> bool:
        """Whether the token will be used."""
        return self.token is not None and not join.has_joined(self.files, self.token, self.node, self.addresses)

    def changes_server(self) -> bool:
        """Whether a node that keeps its credentials is pointed at another URL."""
        return not self.must_join() and load(self.files.kubeconfig).server != self.url


def plan(installed: Flags | None, request: AgentRequest, *, reset: bool) -> AgentPlan:
    """Merge the request into the installed flags. Raises BadArgument, InstallRefused."""
    addresses = [host_addresses.parse(address, "--node-ip") for address in request.addresses]
    flags = process.kept_flags(installed, reset=reset).updated(request.flags.values)
    files = NodeCredentials(Path(flags.get("--credentials", request.credentials)))
    node = request.node
    if not (request.url if request.token else files.exist()):
        raise BadArgument(f"give --join and --token, or copy the files from `moorings credentials {node}` to {files.directory}")
    if not request.is_named and (installed or not request.token):
        node = files.node_name() or flags.get("--node-name", node)
    node = request.flags.get("--node-name", node)
    url = host_addresses.server_url(request.url) if request.url else load(files.kubeconfig).server
    addresses = addresses or host_addresses.node_addresses(installed, url)
    addresses = list(dict.fromkeys([*addresses, *request.flags.values.get("--node-ip", ())]))
    flags = flags.updated({"--credentials": [str(files.directory)], "--node-name": [node], "--node-ip": addresses})
    token = _token(request.token) if request.token else None
    install_checks.check_agent(installed, flags, joins=token is not None)
    return AgentPlan(flags, files, node, addresses, url, token)


def check_unit(agent: AgentPlan) -> None:
    """Raise MooringsError if the plan must not become this host's unit."""
    install_checks.check_labels(agent.flags)
    systemd_units.require_own_unit("agent", agent.flags)


def install(agent: AgentPlan, wait: float, *, foreground: bool) -> None:
    """Join if there is a token, and start the agent. Raises NotReady."""
    if agent.changes_server():
        asyncio.run(join.point_at(agent.url, agent.files))
        say(f"{agent.node} now uses the server {agent.url}")
    if agent.token:
        _join(agent.url, agent.token, agent.files, agent.node, agent.addresses)
    restart = process.start("agent", agent.flags, foreground=foreground)
    if process.await_ready("agent", agent.files.kubeconfig, partial(install_wait.node_problem, agent.node, restart), wait):
        node = with_client(agent.files.kubeconfig, lambda client: client.get(NODES, agent.node))
        for problem in (*node_problems(node), *flags_without_effect(agent.flags, node)):
            say(f"warning: {problem}")


def flags_without_effect(flags: Flags, node: Object) -> Iterator[str]:
    """Yield what a Node that existed already has not taken from the flags. Pure."""
    name, spec = name_of(node), spec_of(node)
    present = [(taint["key"], taint.get("value", ""), taint["effect"]) for taint in spec.get("taints") or ()]
    for text in flags.values.get("--taint", ()):
        if tuple(parse_taint(text).values()) not in present:
            yield f"--taint applies only to a new Node: run `kubectl taint node {name} {text}`"
    if flags.get("--provider-id") not in ("", spec.get("providerID")):
        yield f"the Node keeps the providerID {spec.get('providerID')}: to change it, delete the Node and restart the agent"


def _token(text: str) -> JoinToken:
    try:
        return JoinToken.parse(text)
    except ValueError as error:
        raise BadArgument(f"--token: {error}") from None


def _join(url: str, token: JoinToken, files: NodeCredentials, node: str, addresses: Sequence[str]) -> None:
    if join.has_joined(files, token, node, addresses):
        say(f"{node} has valid credentials of this cluster in {files.directory}; the token is not used")
        return
    asyncio.run(join.join(url, token, files, node, addresses))
    say(f"{node} has joined; its credentials are in {files.directory}")
