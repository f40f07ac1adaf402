"""Preflight checks of a cluster file against this machine, before `up` creates anything."""

import re
import socket
from collections.abc import Sequence
from ipaddress import IPv4Network, IPv6Network

from moorings_core.base.terminal.progress import say
from moorings_core.config import ConfigError, load_text
from moorings_core.config.cidr_checks import node_ranges
from moorings_core.config.errors import combine_errors
from moorings_core.config.validation import Machine, validate
from moorings_core.config.value_checks import stored_errors
from moorings_core.config.yaml_reader import parse_document
from moorings_core.kernel.rtnetlink import connect
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs import layout as layouts
from moorings_labs.layout import PREFIX, State
from moorings_labs.rootless import mode as rootless

from . import rootless_limits, topology_needs

Routes = dict[str, list[IPv4Network | IPv6Network]]


def check(name: str, text: str, source: str) -> None:
    """Print warnings about a cluster file. Raises ConfigError with all errors that prevent a lab, and StageError.

    For an existing lab, errors that its own file already has are ignored.
    """
    rootless_limits.require(load_text(text, source))
    if rootless.lacks_cgroups():
        say(f"warning: {rootless.NO_CGROUPS}")
    here = machine()
    _check_stages(text, source)
    check_topology(text, source)
    if layouts.load(name) is None:
        for warning in validate(text, source, here).warnings:
            say(f"warning: {warning}")
        return
    own = layouts.find(name).cluster_file.read_text()
    known = {_identity(error) for error in _errors(own, source, here)}
    if new := [error for error in _errors(text, source, here) if _identity(error) not in known]:
        raise combine_errors(new)
    for error in stored_errors(text, source):
        say(f"warning: {error}")


def check_topology(text: str, source: str) -> None:
    """Raise ConfigError where this machine can't build a file's topology."""
    root = parse_document(text, source)
    if root and (errors := list(topology_needs.errors(load_text(text, source), root))):
        raise combine_errors(errors)


def _check_stages(text: str, source: str) -> None:
    """The server would start nevertheless, and only its log would say why no simulated node comes. Raises StageError."""
    if stages := load_text(text, source).lab.simulation.stages:
        from moorings_core.kubernetes.simulated_nodes.stage_loading import load_stages

        load_stages(stages)


def machine() -> Machine:
    """Return what this machine has for the nodes of a lab."""
    return Machine(layouts.root(), routes(), layouts.MAX_NODES)


def _identity(error: ConfigError) -> tuple[str, str]:
    """An error stays the same if its entry moves within a list."""
    return re.sub(r"\[\d+\]", "", error.path), error.expected


def _errors(text: str, source: str, here: Machine) -> Sequence[ConfigError]:
    try:
        validate(text, source, here)
    except ConfigError as error:
        return error.all
    return ()


def routes() -> Routes:
    """Return the networks that this machine reaches, by the name of the link; the default route and those to labs are left out."""
    found: Routes = {}
    with connect() as connection:
        names = {link.index: link.name for link in connection.links()}
        for route in (*connection.routes(socket.AF_INET), *connection.routes(socket.AF_INET6)):
            name = names.get(route.link, "")
            if name and name != "lo" and not name.startswith(f"{PREFIX}-") and route.destination.prefixlen:
                found.setdefault(name, []).append(route.destination)
    return found


def choose(name: str, config: ClusterConfig, used: list[IPv4Network]) -> State:
    """Return the state of a new lab on a subnet that its pods and Services do not have, or at least not for now. Raises NoSubnet."""
    nodes = config.lab.nodes
    services = [IPv4Network(cidr) for cidr in config.services.cidrs if ":" not in cidr]
    pods = [IPv4Network(cidr) for cidr in config.network.pod_cidrs if ":" not in cidr]
    try:
        return layouts.choose(name, nodes, [*used, *services, *pods], config.lab.subnet, config.lab.topology)
    except layouts.NoSubnet:
        if config.lab.subnet:
            raise
        first = [part for part in node_ranges(config, 2 * len(nodes)) if isinstance(part, IPv4Network)]
        return layouts.choose(name, nodes, [*used, *first], topology=config.lab.topology)
