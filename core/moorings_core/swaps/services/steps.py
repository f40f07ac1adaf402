"""The steps of a swap of the service proxy."""

from __future__ import annotations

from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import Object
from moorings_core.ports.proxy import BACKEND, ERROR
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.directives import Report, Stage, runs_port
from moorings_core.swaps.node_barrier import some
from moorings_core.swaps.run import SwapRun
from moorings_core.swaps.steps import Steps

from .probe_service import create_probe, delete_probe


class ServicesSteps(Steps):
    """Both proxies serve from prepare until retire."""

    needs_node = True

    def takes_part(self, node: Object) -> bool:
        """Whether a node runs an agent or the chart's proxy."""
        return runs_port(node, "services")

    async def verify(self, run: SwapRun) -> None:
        """Have each node connect to a Service through the new proxy."""
        if Waiver.SKIP_PROBES in run.waivers:
            await run.note("the new proxy was not probed, because the swap is forced")
            return
        reports = await self.on_nodes(run, Stage.VERIFY, {"addresses": await create_probe(run)})
        if unrouted := [name for name, report in reports.items() if report.detail.get("probed") == []]:
            problem = f"the new proxy can't be probed on {some(unrouted)}: no route to the Service range"
            if run.target.backend in EXTERNAL_NAMES:
                raise SwapFailed(f"{problem}; add one, or use --skip-probes")
            await run.note(problem)
        if earlier := [name for name, report in reports.items() if "probed" not in report.detail]:
            await run.note(f"not probed, because the agent is of an earlier release: {some(earlier)}")

    async def retire(self, run: SwapRun) -> None:
        """Remove the probe Service and the old proxy."""
        await delete_probe(run)
        await super().retire(run)
        if run.source.backend in EXTERNAL_NAMES and run.target.backend not in EXTERNAL_NAMES:
            await run.note("now stop the external proxy and remove its rules on every node: `kube-proxy --cleanup`")

    async def roll_back(self, run: SwapRun) -> None:
        """Remove the new proxy and the probe Service."""
        await super().roll_back(run)
        await delete_probe(run)

    def earlier_release(self, run: SwapRun, stage: Stage, node: Object) -> Report | None:
        """Such an agent swaps by itself when the file names another backend, and keeps the parameters of its start."""
        if stage in (Stage.CHECK, Stage.PREPARE):
            if run.source.parameters != run.target.parameters or run.target.backend in EXTERNAL_NAMES:
                return Report(error="its agent is of an earlier release, which can't swap parameters or to `external`: upgrade it first")
            return Report()
        backend = (run.source if stage in (Stage.REVERT, Stage.DISCARD) else run.target).backend
        annotations = node["metadata"].get("annotations") or {}
        if annotations.get(ERROR, "").startswith(f"{backend}: "):
            return Report(error=annotations[ERROR])
        return Report() if annotations.get(BACKEND) == backend else None
