"""What a file with `machines` adds to `apply` and `diff`: hosts and pool machines come first, and go before any swap."""

from collections.abc import AsyncIterator, Collection, Sequence
from contextlib import asynccontextmanager
from functools import partial

from moorings_core.base.terminal.plans import PlanStep
from moorings_core.base.threads import in_thread
from moorings_core.clusters.apply.change_plan import PlannedChange
from moorings_core.clusters.apply.site import Site, Step
from moorings_core.clusters.restarts.settings import settings_of, with_settings
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.losses import Waiver
from moorings_core.swaps import stored_file

from .account_review import growth_steps
from .ceph.redundancy import await_redundancy
from .ceph.retirement import CephRetirement
from .cluster_text import ClusterFile
from .errors import NotCreated
from .growth import Growth
from .host_checks import packages_for
from .renewal import Renewal
from .session import Options, Session, open_session
from .shrinking import Shrinking


class MachinesSite(Site):
    """A cluster that `moorings cluster create` has made."""

    def __init__(self, session: Session) -> None:
        super().__init__(session.directory, "")
        self._session = session
        self._growth = Growth(session, may_retire=True)
        self._renewal = Renewal(session, session.cloud) if session.cloud else None
        self._changes_servers = False
        self._shrinking: Shrinking | None = None
        self._retirement: CephRetirement | None = None

    @property
    def title(self) -> str:
        """The target of its plans."""
        return f"cluster {self._session.config.name}"

    async def inspect(self) -> None:
        """Read the cloud, the hosts and the cluster. Changes nothing. Raises MooringsError."""
        session = self._session
        if session.cloud:
            session.cloud.require_machines()
        await self._growth.inspect()
        if not session.uid:
            raise NotCreated.of(session.config.name, session.file.path)
        self.preparation = await self._growth.plan()
        if session.cloud and not self._growth.access.is_missing:
            self.preparation = [*self.preparation, *await in_thread(partial(growth_steps, session.cloud))]
        self._changes_servers = self._growth.changes_servers
        self.lacks_packages = any(host.is_installed and packages_for(session.config, host) for host in self._growth.hosts)
        self.creates_secrets = self._growth.ceph_growth.is_due
        self.has_api = self._growth.api is not None
        if self._growth.api:
            self.kubeconfig = self._growth.api.kubeconfig
            self.text = await self._growth.text()

    async def open_access(self) -> bool:
        """Correct the firewall and start the servers' machines, if the hosts could not be inspected without that."""
        if not self._growth.access.is_missing:
            return False
        await self._growth.access.repair()
        await self.inspect()
        return True

    def text_beside(self, stored: str) -> str:
        """Return the file to store. While servers come or go, the store is left to `prepare`."""
        text = super().text_beside(stored)
        if self.preparation and self._changes_servers:
            return with_settings(text, settings_of(stored, ["server.store"]))
        return text

    async def prepare(self) -> None:
        """Create and install what is missing, and fetch the kubeconfig."""
        _, client = await self._growth.run()
        self.text = await self._growth.text()
        await stored_file.edit_file(client, lambda stored: with_settings(stored, settings_of(self.text, ["machines"])))
        if not self.has_api:  # only the server knows the nodes that have left the file
            await self.inspect()
        self.preparation = ()
        self.creates_secrets = False

    async def plan_machines(
        self, client: Client, stored: ClusterConfig, changes: Sequence[PlannedChange], waivers: Collection[Waiver]
    ) -> Sequence[PlanStep]:
        """Return the removals, and the machines that differ from their pool."""
        self._shrinking = Shrinking(self._session, self._growth)
        renewals = await self._renewal.plan(self._growth) if self._renewal else []
        self._retirement = CephRetirement(self._growth.ceph, self._growth.client or client)
        return [*await self._retirement.plan(stored), *await self._shrinking.plan(), *renewals]

    def steps_before(self, changes: Sequence[PlannedChange], timeout: float) -> list[Step]:
        """Return the removal of Ceph's disks, and then of nodes."""
        steps = [Step("removing parts of Ceph", self._retirement.run)] if self._retirement and self._retirement.is_due else []
        if self._shrinking and self._shrinking.names:
            steps.append(Step("removing nodes", self._shrinking.run))
        return steps

    async def await_storage(self, outcome: str, seconds: float) -> None:
        """Wait for the cluster's own Ceph."""
        await await_redundancy(self._session, self._growth.ceph.slots, outcome, seconds)

    def steps_after(self, client: Client, changes: Sequence[PlannedChange], timeout: float) -> list[Step]:
        """Return the kubeconfig's new address, and the renewal of machines. That is last, because it may end the client's server."""
        steps = []
        if any(planned.change.path == "server.address" for planned in changes):
            steps.append(Step("writing the kubeconfig", partial(self._growth.write_kubeconfig, has_settings=True)))
        if self._renewal and self._renewal.names:
            steps.append(Step("renewing machines", self._renewal.run))
        return steps


@asynccontextmanager
async def open_machines(file: ClusterFile, options: Options) -> AsyncIterator[Site]:
    """Yield the site of a file, while its connections are open. Raises MooringsError."""
    async with open_session(file, options) as session:
        site = MachinesSite(session)
        await site.inspect()
        yield site
