"""Chooses the steps of a network swap by what it changes."""

from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.losses import Waiver
from moorings_core.swaps.choice import Choice
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.steps import Steps

from .handover_steps import HandoverSteps, probe_ring
from .steps import NetworkSteps


class ChainSteps(NetworkSteps):
    """A swap that also changes the chained plugins, which only a new pod can try."""

    async def verify(self, run: SwapRun) -> None:
        """Start pods with the new chain."""
        await super().verify(run)
        if Waiver.SKIP_PROBES not in run.waivers:
            await probe_ring(run, "the chained plugins")
        await run.note("running pods keep the plugins that they were started with")


class AnyNetworkSteps(NetworkSteps):
    """The network's entry in the table of steps."""

    def between(self, source: Choice, target: Choice) -> Steps:
        """Return the steps that fit."""
        if source.backend in EXTERNAL_NAMES and target.backend in EXTERNAL_NAMES:
            return Steps()
        if source.backend in EXTERNAL_NAMES or target.backend in EXTERNAL_NAMES:
            return HandoverSteps()
        chain = target.parameters.get("chained")
        return ChainSteps() if chain and chain != source.parameters.get("chained") else self
