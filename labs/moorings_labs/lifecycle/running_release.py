"""Refuses to change a lab whose servers or agents run a release that is too old; `version_skew` decides which are."""

import asyncio
import json
from pathlib import Path

from moorings_core.base.name_lists import some
from moorings_core.client.admin_client import with_client
from moorings_core.client.paging import all_of
from moorings_core.client.resources import NODES
from moorings_core.clusters.restarts import code_stamp
from moorings_core.config.cidr_checks import AGENT_PORT
from moorings_core.kubernetes.api import identity_lease, version_skew
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import name_of
from moorings_core.ports.simulation import REAL_NODES
from moorings_labs.lab import Lab, LabError, has_quorum, need_server
from moorings_labs.node import node_processes

REPAIR_SECONDS = 5.0


def require_supported(lab: Lab, *, is_repair: bool = False) -> None:
    """Raise LabError if a process that is too old runs in a lab, or if the API can't say that none does. Blocks.

    A repair, which starts a server or heals a fault, goes on without an answer, because the API may need it in order to answer.
    """
    _require_own_roots(lab)
    if not (lab.servers and lab.distribution.has("restarts")):
        return
    servers = [node for node in lab.servers if _runs_other_code(lab, node, "server", lab.config.server.port)]
    agents = [node for node, _ in lab.state.nodes if _runs_other_code(lab, node, "agent", AGENT_PORT)]
    if not (servers or agents):
        return
    seconds = REPAIR_SECONDS if is_repair else version_skew.ANSWER_SECONDS
    if is_repair and not has_quorum(lab):
        return
    need_server(lab)
    try:
        names = with_client(lab.layout.kubeconfig, lambda client: _old_processes(client, servers, agents, seconds))
    except (ApiError, OSError) as error:
        if is_repair:
            return
        problem = version_skew.doubt(sorted({*servers, *agents}))
        raise _refusal(lab, problem, f"`moorings fault heal` and `moorings up {lab.state.name}`") from error
    if names:
        raise _refusal(lab, version_skew.complaint(names), f"`moorings up {lab.state.name}` with moorings {version_skew.OLDEST_RUNNING}")


def _refusal(lab: Lab, problem: str, remedy: str) -> LabError:
    name = lab.state.name
    return LabError(
        f"{problem}, so lab {name} was not changed\n"
        f"To keep its pods running: {remedy} first\n"
        f"To restart them: `moorings node poweroff {name}/NODE` for each node, then `moorings up {name}`"
    )


def _require_own_roots(lab: Lab) -> None:
    """The nodes of a lab that 0.1 or 0.2 created share the machine's root until they are powered off, whatever release they run."""
    running = [plan for plan in lab.plans if node_processes.pid_of(lab.layout, plan.node.name)]
    if names := [plan.node.name for plan in running if _shares_root(plan.root)]:
        name = lab.state.name
        raise LabError(
            f"lab {name} was not changed, because a release before 0.3.0 created it, and these nodes still run: {some(names)}\n"
            f"Run `moorings node poweroff {name}/NODE` for each, then `moorings up {name}`"
        )


def _shares_root(node_root: Path) -> bool:
    try:
        return "root" not in json.loads((node_root / "init.json").read_bytes())
    except (OSError, ValueError):  # a fault has failed the disk of the node, or damaged the file
        return False


def _runs_other_code(lab: Lab, node: str, program: str, port: int) -> bool:
    """A process without a stamp is still starting, unless it has opened its port."""
    pid = node_processes.program_of(lab.layout, node, program)
    if not pid:
        return False
    if stamp := code_stamp.of_process(pid):
        return stamp != code_stamp.loaded()
    return node_processes.is_listening(lab.layout, node, program, port)


async def _old_processes(client: Client, servers: list[str], agents: list[str], seconds: float) -> list[str]:
    """Only the given processes are judged: the API shows the version of before for one that has just started."""
    async with asyncio.timeout(seconds):
        leases = await identity_lease.list_live_leases(client) if servers else []
        nodes = await all_of(client, NODES, labels=REAL_NODES)
    old_agents = [name_of(node) for node in nodes if name_of(node) in agents and version_skew.has_old_agent(node)]
    return [*version_skew.old_processes(leases, ()), *old_agents]
