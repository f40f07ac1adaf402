"""What a port supplies to the swap controller."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping
from typing import Any

from moorings_core.kubernetes.api.version_skew import has_agent
from moorings_core.ports.objects import Object

from . import health
from .backend_swap import SwapFailed
from .choice import Choice
from .directives import Report, Stage
from .run import NO_READY_NODE, SwapRun

CLEANUP_SECONDS = 120.0
"""The least time for retiring or rolling back: a node that has just died counts as Ready for most of a minute"""


class Steps:
    """The steps of a port; by default each has all nodes do one stage.

    A step returns when it has observed its result, or raises SwapFailed. It is cancelled at the deadline, and it is called again from
    its start after a restart of the server or a passing error of the API, so it has to be idempotent. Source and target may be equal:
    then the swap confirms that the choice is in use.
    """

    timeout = 60.0
    """Seconds from the check to the end of the verification, unless the swap says otherwise"""
    needs_node = False
    """Whether only nodes can confirm the target, so that a cluster without any refuses the swap"""

    def between(self, source: Choice, target: Choice) -> Steps:
        """Return the steps for a pair of choices, where a port has several ways to swap."""
        return self

    async def check(self, run: SwapRun) -> None:
        """Refuse a target that can't work. Changes nothing: no rollback follows, and a dry run ends here."""
        await self.on_nodes(run, Stage.CHECK)

    async def prepare(self, run: SwapRun) -> None:
        """Start the target beside the source."""
        await self.on_nodes(run, Stage.PREPARE)

    async def switch(self, run: SwapRun) -> None:
        """Make the target active, and write it into the cluster file."""
        await self.on_nodes(run, Stage.SWITCH)

    async def verify(self, run: SwapRun) -> None:
        """Show that the target works."""
        await self.on_nodes(run, Stage.VERIFY)

    async def retire(self, run: SwapRun) -> None:
        """Remove the source. No rollback follows a failure."""
        await self.on_nodes(run, Stage.RETIRE)

    async def confirm(self, run: SwapRun) -> None:
        """See that the workloads are well without the source. No rollback follows a failure."""
        await health.confirm_health(run, "the swap")

    async def roll_back(self, run: SwapRun) -> None:
        """Return to the source from any point of prepare, switch or verify."""
        if not run.state.get("reverted"):
            await self.on_nodes(run, Stage.REVERT)
            await run.remember(reverted=True)
        await self.on_nodes(run, Stage.DISCARD)

    def is_irreversible(self, run: SwapRun) -> bool:
        """Whether a time-out or a cancellation comes too late, so that the swap has to go forward."""
        return False

    def takes_part(self, node: Object) -> bool:
        """Whether the swap concerns a node."""
        return has_agent(node)

    async def on_nodes(self, run: SwapRun, stage: Stage, detail: Mapping[str, Any] | None = None) -> Mapping[str, Report]:
        """Have this port's nodes do a stage. Raises SwapFailed."""
        reports = await run.on_nodes(stage, detail=detail, takes_part=self.takes_part)
        if stage is Stage.CHECK and self.needs_node and not reports:
            raise SwapFailed(NO_READY_NODE)
        return reports


class ServerSteps(Steps, ABC):
    """The steps of a port whose backend does not follow the stored file by itself, so that the two can differ; see `file_edits`."""

    @abstractmethod
    def in_use(self, config_map: Object) -> Choice:
        """Return what runs now, which is the source of the next swap."""

    @abstractmethod
    def annotations(self, wanted: Choice, error: str) -> Mapping[str, str | None]:
        """Return the ConfigMap's annotations that tell whoever has edited the file why its choice is not in use."""

    def is_asked_for(self, config_map: Object, wanted: Choice) -> bool:
        """Whether the file's choice is to replace the one in use."""
        return True
