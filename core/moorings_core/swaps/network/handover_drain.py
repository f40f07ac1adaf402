"""Empties nodes for a handover. A cordon is written together with the swap's mark, so only the swap's own are ever lifted."""

from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from functools import partial

from moorings_core.base.component_helpers.job_evictions import evicted_jobs, is_fatal
from moorings_core.base.name_lists import some
from moorings_core.base.polling import Attempts
from moorings_core.client import drain
from moorings_core.client.last_replicas import LastReplicas
from moorings_core.client.paging import all_of, pages_of
from moorings_core.client.resources import JOBS, NODES, PODS
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.ports.errors import NotFound
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import Object, annotations_of, key_of, name_of, resource_version_of
from moorings_core.swaps.directives import runs_port
from moorings_core.swaps.run import SwapRun

from .pod_probes import LABEL

CORDONED_BY = "moorings.dev/cordoned-by-swap"
DRAIN_SECONDS = 300.0
JOB_POLL_SECONDS = 1.0


async def unmanaged_pods(run: SwapRun) -> list[str]:
    """Return the pods on the pod network that nothing would create again."""
    return [
        drain.pod_name(pod)
        async for pod in pages_of(run.client, PODS, labels=f"!{LABEL}")
        if is_wired(pod) and not controller_of(pod) and runs_port(run.nodes.get(pod["spec"].get("nodeName", "")) or {}, "network")
    ]


def seconds_of(run: SwapRun) -> float:
    """Return how long pods may take to leave a node, and then to be Ready elsewhere."""
    return run.options.get("drainSeconds") or DRAIN_SECONDS


async def empty(run: SwapRun, name: str, *, spares_replicas: bool = False, spares_jobs: bool = False) -> str:
    """Cordon a node and evict the pods that can move; return which have stayed and why, or "". The agent restarts all others.

    spares_jobs: nothing is evicted if a Job that would fail has not finished in time.
    """
    try:
        node = await run.client.get(NODES, name)
        if not node["spec"].get("unschedulable"):
            await _set_cordon(run, node, run.uid)
    except NotFound:
        return ""
    seconds = seconds_of(run)
    if (jobs := await await_jobs(run, name, partial(_movable_pods, run, name))) and spares_jobs:
        return f"an eviction would fail the Jobs {some(jobs)} for good. {Waiver.ALLOW_STRANDING.flag} accepts that"
    await run.extend(seconds + run.timeout)
    await run.waiting_for(f"pods to leave {name}")
    movable = await _movable_pods(run, name)
    last = LastReplicas(run.client, movable, node_returns=True) if spares_replicas else None
    staying = await drain.evict(run.client, movable, seconds, last=last)
    return some([f"{pod} ({reason})" for pod, reason in staying.items()]) if staying else ""


async def _movable_pods(run: SwapRun, name: str) -> Sequence[Object]:
    pods = [pod async for pod in pages_of(run.client, PODS, fields=f"spec.nodeName={name}") if is_wired(pod) and controller_of(pod)]
    return drain.plan(name, pods, ()).movable


async def await_jobs(run: SwapRun, name: str, pods_to_evict: Callable[[], Awaitable[Sequence[Object]]]) -> list[str]:
    """Wait for the Jobs that an eviction would fail, and return those that still run. They may have started after the plan was made."""
    if Waiver.ALLOW_STRANDING in run.waivers:
        return []
    await run.extend(seconds_of(run) + run.timeout)
    running: list[str] = []
    async for _ in Attempts(seconds_of(run), JOB_POLL_SECONDS):
        jobs = evicted_jobs(await all_of(run.client, JOBS), await pods_to_evict())
        running = [str(key_of(job)) for job, pods in jobs if is_fatal(job, pods)]
        if not running:
            break
        await run.waiting_for(f"the Jobs {some(running)} on {name} to finish, which an eviction would fail")
    return running


async def uncordon(run: SwapRun, name: str) -> None:
    """Lift this swap's cordon of a node, if it has one."""
    for node in (await run.client.list(NODES, fields=f"metadata.name={name}")).items:
        if annotations_of(node).get(CORDONED_BY) == run.uid:
            with suppress(NotFound):
                await _set_cordon(run, node, None)


async def _set_cordon(run: SwapRun, node: Object, mark: str | None) -> None:
    """Raises Conflict, after which the controller repeats the step."""
    metadata = {"resourceVersion": resource_version_of(node), "annotations": {CORDONED_BY: mark}}
    await run.client.patch(NODES, name_of(node), "", {"metadata": metadata, "spec": {"unschedulable": True if mark else None}})


def is_wired(pod: Object) -> bool:
    """Whether a pod uses the pod network."""
    return not pod["spec"].get("hostNetwork") and pod["status"].get("phase") not in ("Succeeded", "Failed")
