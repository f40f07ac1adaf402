"""Replaces the pods that have addresses of former ranges, one node at a time.

No node is cordoned: all of them hand out new addresses by then, so a pod may return to its node and its volume, and restarts only once.
"""

from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from functools import partial

from moorings_core.base.component_helpers.node_removal import MIRROR
from moorings_core.base.component_helpers.probe_pods import addresses_of
from moorings_core.base.component_helpers.volume_marks import is_mover
from moorings_core.base.component_helpers.workload_health import owner_of
from moorings_core.base.name_lists import some
from moorings_core.base.polling import Attempts
from moorings_core.client import drain
from moorings_core.client.last_replicas import LastReplicas
from moorings_core.client.lookup import delete_exactly
from moorings_core.client.paging import pages_of
from moorings_core.client.resources import PODS
from moorings_core.ports.conditions import is_ready
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import Object, annotations_of, spec_of, uid_of
from moorings_core.ports.ranges import fits
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.health import confirm_health
from moorings_core.swaps.network.handover_drain import await_jobs, is_wired, seconds_of
from moorings_core.swaps.run import SwapRun

Rewire = Callable[[Sequence[str]], Awaitable[object]]
"""Has the agents restart pods in place, by their UIDs"""


def outdated_pods(pods: Iterable[Object], nodes: Collection[str], wanted: Sequence[str]) -> list[Object]:
    """Return the pods of some nodes that have addresses, but not one of each family within the wanted ranges. Pure."""
    wired = (pod for pod in pods if is_wired(pod) and not is_mover(pod) and _node_of(pod) in nodes)
    return [pod for pod in wired if addresses_of(pod) and not fits(addresses_of(pod), wanted)]


class Renewal:
    """Brings all pods into the wanted ranges. Its methods raise SwapFailed and Unhealthy."""

    def __init__(self, run: SwapRun, wanted: Sequence[str], rewire: Rewire) -> None:
        self._run = run
        self._wanted = wanted
        self._rewire = rewire

    async def remaining(self, node: str = "") -> list[Object]:
        """Return the outdated pods of a node, or of all."""
        pods = [pod async for pod in pages_of(self._run.client, PODS, fields=f"spec.nodeName={node}" if node else "")]
        return outdated_pods(pods, {key.name for key in self._run.nodes.items}, self._wanted)

    async def delete_unready(self) -> None:
        """Delete outdated pods that serve nobody. Their addresses may be why, and then no budget would ever let the others go."""
        for pod in await self.remaining():
            if _is_replaced(pod) and not is_ready(pod) and owner_of(pod).get("kind") != "Job":
                await delete_exactly(self._run.client, PODS, pod)

    async def renew_all(self) -> None:
        """Renew the pods of each node, once the workloads have recovered from the one before."""
        for node in sorted(set(map(_node_of, await self.remaining()))):
            await self.confirm_health()
            await self._renew(node)

    async def confirm_health(self) -> None:
        """Wait until the workloads are as healthy as before the swap."""
        await confirm_health(self._run, "the renewal of pods", seconds_of(self._run), restarts_pods=True)

    async def _renew(self, node: str) -> None:
        run = self._run
        if jobs := await await_jobs(run, node, partial(self.remaining, node)):
            raise SwapFailed(f"an eviction would fail the Jobs {some(jobs)} for good. {Waiver.ALLOW_STRANDING.flag} accepts that")
        pods = await self.remaining(node)
        unowned = [pod for pod in pods if not _is_replaced(pod)]
        if Waiver.ALLOW_UNOWNED_PODS not in run.waivers and (names := [drain.pod_name(pod) for pod in unowned if not owner_of(pod)]):
            advice = f"delete these pods, or use {Waiver.ALLOW_UNOWNED_PODS.flag} to restart them"
            raise SwapFailed(f"no controller would replace {some(names)}: {advice}")
        await run.extend(seconds_of(run) + run.timeout)
        await run.waiting_for(f"the eviction of the pods on {node}, within their budgets: {some(list(map(drain.pod_name, pods)))}")
        evicted = list(filter(_is_replaced, pods))
        last = None if Waiver.SKIP_HEALTH_CHECK in run.waivers else LastReplicas(run.client, evicted, node_returns=True)
        if staying := await drain.evict(run.client, evicted, seconds_of(run), last=last):
            raise SwapFailed(f"the pods of {node} can't be renewed: {some([f'{pod} ({reason})' for pod, reason in staying.items()])}")
        if unowned:
            await self._rewire([uid_of(pod) for pod in unowned])
            await self._await_new_addresses(node, set(map(uid_of, unowned)))
        await run.note(f"the pods of {node} have left for {', '.join(self._wanted)}")

    async def _await_new_addresses(self, node: str, uids: set[str]) -> None:
        """Until its status shows the restart, a pod would pass for healthy."""
        waiting: list[str] = []
        async for _ in Attempts(seconds_of(self._run), drain.POLL_SECONDS):
            waiting = [drain.pod_name(pod) for pod in await self.remaining(node) if uid_of(pod) in uids]
            if not waiting:
                return
        raise SwapFailed(f"{some(waiting)} have not restarted with new addresses: see `kubectl describe pod`")


def _is_replaced(pod: Object) -> bool:
    """Whether a controller creates another pod after an eviction."""
    return bool(owner_of(pod)) and MIRROR not in annotations_of(pod)


def _node_of(pod: Object) -> str:
    return str(spec_of(pod).get("nodeName", ""))
