"""Waits until the process that `moorings install` has started is ready.

The API still shows what the previous process wrote, so only newer timestamps count. They come from this host's own clock.
"""

import asyncio
from collections.abc import Awaitable, Callable
from datetime import datetime
from pathlib import Path

from moorings_core.client.admin_client import connected
from moorings_core.client.http import HttpClient
from moorings_core.client.kubeconfig import KubeconfigError
from moorings_core.client.resources import LEASES, NODES
from moorings_core.kubernetes.api.identity_lease import NAMESPACE, status_of
from moorings_core.ports import objects, timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, MooringsError

from .systemd_units import Restart

POLL_SECONDS = 0.2
Probe = Callable[[HttpClient], Awaitable[str]]
"""Returns why the process is not ready, "" when it is"""


class NotReady(MooringsError):
    """What was installed has not become ready."""

    exit_code = 3


async def until_ready(role: str, kubeconfig: Path, probe: Probe, seconds: float) -> None:
    """Return when the probe finds no problem. Raises NotReady."""
    problem = "no answer"
    try:
        async with asyncio.timeout(seconds):
            while problem := await _ask(kubeconfig, probe):
                await asyncio.sleep(POLL_SECONDS)
    except TimeoutError:
        raise NotReady(f"the {role} is not ready after {seconds:g}s: {problem}. Next: journalctl -u moorings-{role}") from None


async def _ask(kubeconfig: Path, probe: Probe) -> str:
    try:
        return await connected(kubeconfig, probe)
    except (ApiError, KubeconfigError, OSError) as error:
        return str(error) or "no answer"


async def server_problem(identity: str, restart: Restart, client: HttpClient) -> str:
    """The probe of a server. identity: the name of its Lease."""
    answer = await client.raw("GET", "/readyz")
    if answer.status != 200:
        return answer.body.decode(errors="replace") or f"/readyz answers {answer.status}"
    started = status_of(await client.get(LEASES, identity, NAMESPACE)).get("startTime", 0)
    return "" if started >= restart.begin.timestamp() else "the server that answers was started before this command"


async def node_problem(name: str, restart: Restart, client: Client) -> str:
    """The probe of an agent, which renews its Lease and writes its conditions as it starts."""
    lease = await client.get(LEASES, name, "kube-node-lease")
    if datetime.fromisoformat(lease["spec"]["renewTime"]) < restart.end:
        return "the new agent has not renewed the node's Lease"
    for condition in objects.status_of(await client.get(NODES, name)).get("conditions") or ():
        if condition["type"] == "Ready" and (condition.get("lastHeartbeatTime") or "") >= timestamps.stamp(restart.begin):
            return "" if condition["status"] == "True" else str(condition.get("message") or "the node is not Ready")
    return "the new agent has not reported the node's status"
