"""What each check is given. A check returns what it has observed to work, or raises Failed or Skipped."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from moorings_core.base.component_helpers.probe_pods import HTTP_PORT
from moorings_core.client.resources import SERVICES
from moorings_core.ports.client import Client
from moorings_core.ports.findings import Failed
from moorings_core.ports.objects import Object

from .probes import Hop, Probe, Prober, direct_hop
from .results import Settings
from .survey import Promises
from .workspace import Workspace

SERVICE_PORT = 80
POD_NETWORK = "the pod network: the pod does not answer at its own address either"


@dataclass(frozen=True, slots=True)
class Context:
    """A run. Checks of the network start when `probes` has at least two."""

    client: Client
    settings: Settings
    promises: Promises
    workspace: Workspace
    prober: Prober
    probes: list[Probe] = field(default_factory=list)

    @property
    def server(self) -> Probe:
        """The only endpoint of all Services, so that the path of each request is known."""
        return self.probes[0]

    async def service(self, role: str, **spec: str) -> Object:
        """Create a Service in front of `server`."""
        ports = [{"port": SERVICE_PORT, "targetPort": HTTP_PORT}]
        return await self.workspace.create(SERVICES, role, {"selector": self.workspace.labels(self.server.role), "ports": ports, **spec})

    async def require(self, causes: Mapping[Hop, str], seconds: float | None = None) -> None:
        """Try hops that end at `server`. Raises Failed with a hop's cause, unless the pod network below it is broken."""
        if broken := await self.prober.broken(list(causes), seconds):
            cut_off = {hop.source for hop in await self.prober.broken([direct_hop(hop.source, self.server) for hop in broken], 0)}
            raise Failed.at(*(hop.failure(answer, POD_NETWORK if hop.source in cut_off else causes[hop]) for hop, answer in broken.items()))
