"""Decides which running servers and agents this release works with: those of the last release, and later ones.

Commands ask here before they change a running cluster. Stored data is not concerned, because that of every release opens.
"""

import re
import time
from collections.abc import Collection, Iterable
from contextlib import suppress

from moorings_core.base.name_lists import some
from moorings_core.client.paging import all_of
from moorings_core.client.resources import API_SERVER_LEASES, LEASES, NODES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden, MooringsError
from moorings_core.ports.objects import Object, condition_status, name_of, status_of
from moorings_core.ports.simulation import REAL_NODES

from . import identity_lease

OLDEST_RUNNING = "0.5.0"
"""The oldest release whose processes may run beside this one"""
ADVICE = f"upgrade the cluster to {OLDEST_RUNNING} first, or power its machines off and start them with this release"
ANSWER_SECONDS = 20.0
"""How long a command waits for the API to name the releases"""
AGENT_MARK = "+moorings"
"""In the kubeletVersion of a Node with moorings' agent; the agent's version follows"""


class TooOld(MooringsError):
    """Servers or agents run a release before OLDEST_RUNNING."""


def is_earlier(version: str, other: str) -> bool:
    """Whether a version comes before another. 0.6.0.dev0 comes before 0.6.0, and text that is no version comes before all."""
    return _order(version) < _order(other)


def _order(version: str) -> tuple[int, ...]:
    match = re.fullmatch(r"([0-9]{1,9})\.([0-9]{1,9})\.([0-9]{1,9})(.*)", version)
    if match is None:
        return ()
    major, minor, patch, prerelease = match.groups()
    return int(major), int(minor), int(patch), not prerelease


def is_too_old(version: str) -> bool:
    """Whether a process with a version must not run beside this release. One that reports no version must not."""
    return is_earlier(version, OLDEST_RUNNING)


def has_agent(node: Object) -> bool:
    """Whether moorings' agent of any release runs a node, and not another kubelet."""
    return AGENT_MARK in _kubelet_version(node)


def agent_version(node: Object) -> str:
    """Return the version that a node's agent reports, or "" if there is none."""
    return _kubelet_version(node).partition(AGENT_MARK)[2].removeprefix(".")


def _kubelet_version(node: Object) -> str:
    return str((status_of(node).get("nodeInfo") or {}).get("kubeletVersion", ""))


def has_old_agent(node: Object) -> bool:
    """Whether a node's agent was too old when it last reported."""
    return has_agent(node) and is_too_old(agent_version(node))


def old_processes(leases: Iterable[Object], nodes: Iterable[Object]) -> list[str]:
    """Return the names of the running servers and agents that are too old. leases: those of servers.

    A machine that is off does not count, because its Lease and its Node keep their version until it starts again.
    """
    now = time.time()
    live = (lease for lease in leases if identity_lease.is_live(lease, now))
    servers = [identity_lease.address_of(lease) for lease in live if is_too_old(identity_lease.status_of(lease)["version"])]
    agents = [name_of(node) for node in nodes if has_old_agent(node) and condition_status(node, "Ready") != "Unknown"]
    return [*(f"server {address}" for address in sorted(servers)), *sorted(agents)]


def complaint(names: Collection[str]) -> str:
    """Return the sentence that says where a release runs that is too old."""
    return f"a release older than {OLDEST_RUNNING} runs on {some(names)}"


def doubt(names: Collection[str]) -> str:
    """Return the sentence that says where a release runs that may be too old."""
    return f"other code than this runs on {some(names)}, and the API does not say whether it is at least {OLDEST_RUNNING}"


async def refusal(client: Client) -> str:
    """Return why this release must not change a cluster, with the remedy, or "". Raises ApiError.

    A user's role need not include Leases or Nodes. A server, which repeats the check before a swap, reads both.
    """
    leases: list[Object] = []
    nodes: list[Object] = []
    with suppress(Forbidden):
        leases = await all_of(client, LEASES, identity_lease.NAMESPACE, labels=API_SERVER_LEASES)
    with suppress(Forbidden):
        nodes = await all_of(client, NODES, labels=REAL_NODES)
    names = old_processes(leases, nodes)
    return f"{complaint(names)}: {ADVICE}" if names else ""


async def require_supported(client: Client) -> None:
    """Raise TooOld if this release must not change a cluster. Raises ApiError."""
    if reason := await refusal(client):
        raise TooOld(reason)
