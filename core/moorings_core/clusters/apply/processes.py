"""The servers and agents of a cluster, and what each reports of its settings."""

from dataclasses import dataclass, replace
from datetime import datetime

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.client.resources import API_SERVER_LEASES, LEASES, NODES
from moorings_core.clusters.restarts.messages import REPORT, SERVER_REPORT, Report, report_of
from moorings_core.clusters.restarts.settings import OF_AGENTS, OF_SERVERS, is_within
from moorings_core.kubernetes.api.identity_lease import NAMESPACE, address_of, is_live, status_of
from moorings_core.kubernetes.api.version_skew import has_agent
from moorings_core.ports import objects
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, annotations_of, name_of
from moorings_core.ports.simulation import REAL_NODES

PER_SERVER = ("server.run",)
"""What several servers take from their own --config, since they may divide the work"""


@dataclass(frozen=True, slots=True)
class Process:
    """id: its name in requests. title: its name for users. report: None before its first one. kept: sections that apply leaves."""

    id: str
    title: str
    is_running: bool
    is_ready: bool
    report: Report | None
    kept: tuple[str, ...] = ()

    @property
    def is_server(self) -> bool:
        """Whether it is a server, and not an agent."""
        return self.id.startswith("lease/")

    @property
    def sections(self) -> tuple[str, ...]:
        """What it reads only as it starts."""
        return OF_SERVERS if self.is_server else OF_AGENTS

    @property
    def troubles(self) -> set[str]:
        """Its failing components, and its node's pressure conditions."""
        return set(self.report.troubles) if self.report and self.is_running else set()

    @property
    def outdated(self) -> list[str]:
        """The fields that a restart would bring up to the stored file."""
        return [path for path in self.report.outdated if not is_within(path, self.kept)] if self.report and self.is_running else []


async def list_processes(client: Client) -> list[Process]:
    """Return the servers, then the agents. Raises ApiError."""
    nodes = (await client.list(NODES, labels=REAL_NODES)).items
    return [*await _servers(client), *(_agent(node) for node in nodes if has_agent(node))]


async def find_process(client: Client, identity: str) -> Process | None:
    """Return one process; None without its Node or Lease. A server deletes its Lease as it stops. Raises ApiError."""
    kind, _, name = identity.partition("/")
    if kind == "node":
        return next(map(_agent, (await client.list(NODES, fields=f"metadata.name={name}")).items), None)
    return next((server for server in await _servers(client) if server.id == identity), None)


async def _servers(client: Client) -> list[Process]:
    leases = sorted(filter(address_of, (await client.list(LEASES, NAMESPACE, labels=API_SERVER_LEASES)).items), key=address_of)
    # The newest renewal stands for the present: this machine's clock need not agree with the cluster's.
    now = max((datetime.fromisoformat(lease["spec"]["renewTime"]).timestamp() for lease in leases), default=0)
    servers = [_server(lease, now) for lease in leases]
    return [replace(server, kept=PER_SERVER) for server in servers] if len(servers) > 1 else servers


def _server(lease: Object, now: float) -> Process:
    status = status_of(lease)
    report = report_of(status[SERVER_REPORT]) if SERVER_REPORT in status else None
    return Process(f"lease/{name_of(lease)}", f"server {address_of(lease)}", is_live(lease, now), True, report)


def _agent(node: Object) -> Process:
    """An agent that reports its node as not Ready still runs, and a restart may be the cure."""
    name = name_of(node)
    conditions = objects.status_of(node).get("conditions") or ()
    is_running = any(condition["type"] == "Ready" and condition["status"] != "Unknown" for condition in conditions)
    report = report_of(annotations_of(node).get(REPORT))
    return Process(f"node/{name}", name, is_running, is_ready(node), report)
