"""Keeps a node's pods while its agent restarts with other code, and judges the node afterwards."""

import asyncio
import socket
import time
from collections.abc import AsyncIterator, Iterable, Sequence
from contextlib import asynccontextmanager, suppress

from moorings_core.base import patience, release
from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.tasks import in_background
from moorings_core.client import problem_reports
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import LEASES, NODES
from moorings_core.client.transport import any_certificate
from moorings_core.config.cidr_checks import AGENT_PORT
from moorings_core.kernel.namespaces import call_in
from moorings_core.kubernetes.api.version_skew import agent_version
from moorings_core.ports import timestamps
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Object, name_of
from moorings_labs.lab import Lab, LabTimeout
from moorings_labs.node import node_processes

from . import api_readiness

NODE_LEASES = "kube-node-lease"
POLL_SECONDS = 0.1
SETTLING_SECONDS = 2 * problem_reports.PERIOD_SECONDS
"""An agent reports only failures, and only periodically. Until then its Node shows the state of the previous process."""
ANSWER_SECONDS = 5.0
UNANSWERED = (ApiError, OSError, TimeoutError)


@asynccontextmanager
async def supervised(lab: Lab, node: str, timeout: float) -> AsyncIterator[None]:
    """Surround the restart of an agent, and wait until its node is as well as before. Raises LabError, LabTimeout."""
    async with _client(lab, timeout) as client:
        before = await _nodes(client, [node])
        async with in_background(_renew_lease(client, node, lab.config.timing.lease_renew)):
            yield
            await _wait_until_well(lab, client, node, before, timeout)


async def require_no_worse(lab: Lab, upgraded: Sequence[str], others: Sequence[str], timeout: float) -> None:
    """Wait until the nodes with the installed code are as well as the others. Raises LabError, LabTimeout."""
    if not upgraded:
        return
    async with _client(lab, timeout) as client:
        baseline = await _nodes(client, others)
        for node in await _nodes(client, upgraded):
            name = name_of(node)
            if await _current_complaint(lab, client, name, baseline):
                await _wait_until_well(lab, client, name, baseline, timeout)


@asynccontextmanager
async def _client(lab: Lab, timeout: float) -> AsyncIterator[HttpClient]:
    await api_readiness.wait(lab, [], timeout)
    async with HttpClient.from_kubeconfig(lab.layout.kubeconfig) as client:
        yield client


async def _nodes(client: HttpClient, names: Sequence[str]) -> list[Object]:
    """An agent that has never registered has no Node."""
    return [node for name in names for node in (await client.list(NODES, fields=f"metadata.name={name}")).items]


async def _renew_lease(client: HttpClient, node: str, period: float) -> None:
    """Stand in for an agent: with the profile fast, a node that is silent during a slow restart would lose its pods."""
    while True:
        now = timestamps.micro_stamp(time.time())
        with suppress(*UNANSWERED):
            await client.patch(LEASES, node, NODE_LEASES, {"spec": {"renewTime": now}})
        await asyncio.sleep(period)


async def _wait_until_well(lab: Lab, client: HttpClient, name: str, baseline: Sequence[Object], timeout: float) -> None:
    settling = patience.Deadline(SETTLING_SECONDS)
    deadline = patience.Deadline(max(timeout, SETTLING_SECONDS))
    while True:
        complaint = await _current_complaint(lab, client, name, baseline)
        if complaint and deadline.has_passed:
            raise LabTimeout(
                f"with the installed code, node {name} {complaint}\n"
                f"No further agent was restarted. Next: moorings logs {lab.state.name}/{name}"
            )
        if not complaint and settling.has_passed:
            return
        await asyncio.sleep(POLL_SECONDS)


async def _current_complaint(lab: Lab, client: HttpClient, name: str, baseline: Sequence[Object]) -> str:
    """An agent that hangs reports nothing, and its Node stays Ready for as long as the stand-in renews its Lease."""
    try:
        node = await client.get(NODES, name)
    except UNANSWERED as error:
        return f"can't be read ({error})"
    if complaint := _complaint(node, baseline):
        return complaint
    if not await asyncio.to_thread(_is_answering, lab, name):
        return "has an agent that does not answer"
    return ""


def _is_answering(lab: Lab, node: str) -> bool:
    """The kernel accepts connections for a process that hangs, but only the agent's event loop completes a TLS handshake."""
    netns = f"/proc/{node_processes.program_of(lab.layout, node, 'agent')}/ns/net"
    try:
        connection = call_in(netns, lambda: socket.create_connection(("127.0.0.1", AGENT_PORT), ANSWER_SECONDS))
        with connection, any_certificate().wrap_socket(connection):
            return True
    except OSError:
        return False


def _complaint(node: Object, baseline: Sequence[Object]) -> str:
    """Return in what way a Node is worse than those of the baseline, "" if it is not."""
    if agent_version(node) != release.VERSION:
        return f"does not report the version {release.VERSION}"
    if not is_ready(node) and any(map(is_ready, baseline)):
        return "is not Ready"
    known = _failing_components(baseline)
    problems = [problem for problem in problem_reports.node_problems(node) if _component(problem) not in known]
    return f"has failing components: {'; '.join(problems)}" if problems else ""


def _failing_components(nodes: Iterable[Object]) -> set[str]:
    return {_component(problem) for node in nodes for problem in problem_reports.node_problems(node)}


def _component(problem: str) -> str:
    return problem.partition(": ")[0]
