"""The health check of a swap. Its baseline is in the swap's status, so that another server can continue with it."""

from collections.abc import Sequence

from moorings_core.base.component_helpers.container_restarts import MAX_PROBE_SECONDS
from moorings_core.base.component_helpers.workload_health import ADDRESS, Baseline
from moorings_core.base.limits import MAX_HEALTH_READINGS
from moorings_core.client.health import LEAST_SECONDS, SKIP_ADVICE, Unhealthy, await_health, survey
from moorings_core.ports.losses import Loss, LossKind, Waiver

from .run import SwapRun

TRAFFIC_PORTS = ("network", "services", "dns", "ranges")
"""A fault in these shows only when the pods' probes fail"""
BASELINE = "healthBaseline"
PROBE_SECONDS = "probeSeconds"


async def record_health(run: SwapRun, losses: Sequence[Loss]) -> None:
    """Record what is healthy, apart from the addresses that the plan gives up. Raises Unhealthy."""
    if Waiver.SKIP_HEALTH_CHECK in run.waivers:
        await run.note("the health of the workloads is not checked")
        return
    found = await survey(run.client)
    released = {name.identity for loss in losses if loss.kind is LossKind.ADDRESS for name in loss.objects}
    baseline = Baseline.of(reading for reading in found.readings if reading.symptom != ADDRESS or reading.name not in released)
    if len(baseline.levels) > MAX_HEALTH_READINGS:
        raise Unhealthy(f"a swap can watch at most {MAX_HEALTH_READINGS} workloads, Services and claims: {SKIP_ADVICE}")
    if found.notes:
        await run.note(*found.notes)
    if baseline.levels and not run.spec.get("dryRun"):
        await run.remember(**{BASELINE: baseline.to_text(), PROBE_SECONDS: found.probe_seconds})


async def await_probes(run: SwapRun) -> None:
    """Give probes the time to fail. The API shows only their verdict, not each success, so there is no condition to await."""
    seconds = run.state.get(PROBE_SECONDS, 0)
    if seconds and run.section.port in TRAFFIC_PORTS and run.source != run.target:
        await run.extend(seconds + LEAST_SECONDS)
        await run.pause_for(f"the pods' probes, which take {seconds:g} s to show a fault", seconds)


async def confirm_health(run: SwapRun, change: str, seconds: float | None = None, *, restarts_pods: bool = False) -> None:
    """Wait until what was healthy before the swap is healthy again, by default for the swap's timeout. Raises Unhealthy."""
    if BASELINE not in run.state:
        return
    seconds = run.timeout if seconds is None else seconds
    await run.extend(seconds + MAX_PROBE_SECONDS + 2 * LEAST_SECONDS)
    await await_health(run.client, Baseline.from_text(run.state[BASELINE]), seconds, change, run.waiting_for, restarts_pods=restarts_pods)
