"""Where a cluster runs. On hosts the API is all there is; a lab adds the machines that it has made."""

from collections.abc import Awaitable, Callable, Collection, Sequence
from pathlib import Path
from typing import NamedTuple

from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.clusters.restarts.settings import settings_of, with_settings
from moorings_core.config.validation import validate
from moorings_core.ports.client import Client
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Waiver
from moorings_core.swaps.choice import config_of

from . import change_plan
from .change_plan import PlannedChange


class NoCluster(MooringsError):
    """The cluster that a file is meant for has not been created."""

    exit_code = 4


class NotRunning(MooringsError):
    """The cluster is switched off. changes: how the file differs from the last one that was applied."""

    def __init__(self, message: str, changes: Sequence[PlannedChange]) -> None:
        super().__init__(message)
        self.changes = changes


class Step(NamedTuple):
    """A part of an apply that can be repeated. It may return the state in which it leaves work to the cluster or the user."""

    title: str
    run: Callable[[], Awaitable[str | None]]


class Site:
    """A cluster on hosts, and the file that it is to follow."""

    drain_seconds = 30.0
    """How long Services keep the addresses of the previous cloud"""
    has_api = True
    """False while `prepare` has yet to start the server"""
    lacks_packages = False
    """True while `prepare` has yet to install some, without which hosts would refuse the new backends in a dry run"""
    creates_secrets = False
    """True while `prepare` has yet to write the Secrets of storage classes, which the plan must not ask the user for"""
    preparation: Sequence[PlanStep] = ()
    """What `prepare` adds. The servers and nodes check the rest of the plan afterwards, since they may need that"""

    def __init__(self, kubeconfig: Path, text: str) -> None:
        self.kubeconfig = kubeconfig
        self.text = text

    @property
    def title(self) -> str:
        """The target of its plans."""
        return f"cluster {config_of(self.text).name}"

    async def open_access(self) -> bool:
        """Carry out the part of the preparation without which the rest can't be planned; return whether there was one."""
        return False

    async def prepare(self) -> None:
        """Carry out the preparation."""

    async def plan_machines(
        self, client: Client, stored: ClusterConfig, changes: Sequence[PlannedChange], waivers: Collection[Waiver]
    ) -> Sequence[PlanStep]:
        """Return the steps for machines. The API alone can't change any."""
        wanted = config_of(self.text).machines
        if not (wanted.hosts or wanted.pools) or (wanted.hosts, wanted.pools) == (stored.machines.hosts, stored.machines.pools):
            return []
        return [PlanStep("machines", "differ from the file", Method.LATER, notes=["only `apply` without --kubeconfig changes them"])]

    def text_beside(self, stored: str) -> str:
        """Return the file to store. Its `lab` is ignored: it would give hosts a lab's timers and its open Pod Security.

        `machines` is stored by `clusters.lifecycle` as it changes the machines.
        """
        return with_settings(self.text, settings_of(stored, ["lab", "machines"]))

    async def changes(self, client: Client, stored: ClusterConfig, wanted: ClusterConfig) -> Sequence[PlannedChange]:
        """Return the fields that change."""
        return change_plan.plan(stored, wanted, "", ())

    def steps_before(self, changes: Sequence[PlannedChange], timeout: float) -> list[Step]:
        """Return the site's steps that precede swaps and restarts."""
        return []

    def steps_after(self, client: Client, changes: Sequence[PlannedChange], timeout: float) -> list[Step]:
        """Return the site's last steps."""
        return []

    async def await_storage(self, outcome: str, seconds: float) -> None:
        """Wait until storage that the site runs is healthy. outcome: begins the error. Raises MooringsError."""


def hosts(kubeconfig: Path, text: str, source: str) -> Site:
    """Return the site of a kubeconfig. Paths in the file are left to the machines that use them. Raises ConfigError."""
    validate(text, source, is_on_server=False)
    return Site(kubeconfig, text)
