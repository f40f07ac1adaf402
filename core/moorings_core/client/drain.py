"""Drains a node as `kubectl drain` does, and reports pods and data that would be lost before anything is evicted.

Source: k8s.io/kubectl pkg/drain: filters.go (DaemonSets, mirror pods, pods without a controller), drain.go (evictions refused by a
PodDisruptionBudget are answered with 429 and tried again).
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Collection, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass

from moorings_core.base.component_helpers.node_removal import Placement, is_evictable, pinned_values
from moorings_core.base.component_helpers.workload_health import owner_of
from moorings_core.client.lookup import delete_exactly, is_gone
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, Conflict, Forbidden, MooringsError, NotFound, TooManyRequests
from moorings_core.ports.losses import Loss, Waiver
from moorings_core.ports.objects import Key, Object, key_of, name_of, namespace_of, uid_of

from .drain_health import forget_baseline, note_baseline
from .health import HealthCheck, Unhealthy
from .last_replicas import WAITS, LastReplicas
from .paging import all_of
from .resources import NODES, PERSISTENT_VOLUMES, POD_DISRUPTION_BUDGETS, PODS, VOLUME_SNAPSHOT_CONTENTS
from .workloads import read_workloads

POLL_SECONDS = 0.2


class DrainRefused(MooringsError):
    """The node was not drained: the text says what would be lost or which budget blocks an eviction, and what to do."""


@dataclass(frozen=True, slots=True)
class Plan:
    """The pods to evict from a node, and the pods and volumes that would be lost."""

    movable: tuple[Object, ...]
    losses: tuple[str, ...]


def plan(node: str, pods: Sequence[Object], volumes: Sequence[Object]) -> Plan:
    """Plan the drain of a node."""
    movable, losses = [], []
    for pod in filter(is_evictable, pods):
        movable.append(pod)
        if not owner_of(pod) and pod.get("status", {}).get("phase") not in ("Succeeded", "Failed"):
            losses.append(f"pod {pod_name(pod)}, which no controller would recreate")
    for volume in volumes:
        if node in pinned_values(volume):
            claim = volume["spec"].get("claimRef", {})
            of_claim = f" of claim {claim['namespace']}/{claim['name']}" if claim else ""
            losses.append(f"volume {name_of(volume)}{of_claim}, whose data is on this node")
    return Plan(tuple(movable), tuple(losses))


async def drain(
    client: Client,
    node: str,
    timeout: float,
    *,
    running: bool,
    force: bool,
    report: Callable[[str], None] | None = None,
    waivers: Collection[Waiver] = (),
    for_good: bool = True,
    undone: str = "removed",
) -> list[str]:
    """Evict a node's pods, and wait until their workloads are healthy elsewhere; return what is lost.

    Raises DrainRefused: then pods may run there again. force: grants all waivers. for_good: the node does not come back.
    running: whether the node has power; pods of one that has not are gone already, and go from the API with their node.
    undone: what a refusal says that the node was not.
    """
    waivers = frozenset(Waiver) if force else waivers
    placement = await read_placement(client, [node])
    losses = placement.losses([node], for_good=for_good)
    eviction = _Eviction(client, node, losses, waivers, f"{node} was not {undone}")
    await eviction.accept_losses()
    lines = [f"lost: {loss}" for loss in losses]
    cordoned = await cordon(client, node)
    if not running:
        return lines
    try:
        kept = await eviction.run(placement.pods_on([node]), timeout, report, without_nodes=[node])
    except BaseException:
        if cordoned:
            await uncordon(client, node)
        raise
    return [*lines, *(f"pod {name} was lost with its node: {reason}" for name, reason in kept.items())]


@asynccontextmanager
async def drained_for_taints(
    client: Client, node: str, taints: Sequence[Object], timeout: float, report: Callable[[str], None], waivers: Collection[Waiver]
) -> AsyncIterator[None]:
    """Evict the pods that don't tolerate some taints, before a block that sets them. Raises DrainRefused.

    A NoExecute taint would delete them all at once, whatever their budgets say. Source: Kubernetes, pkg/controller/tainteviction.
    """
    placement = await read_placement(client)
    eviction = _Eviction(client, node, placement.relabelling_losses(node, {}, taints), waivers, f"{node} was not tainted")
    await eviction.accept_losses()
    cordoned = await cordon(client, node)
    try:
        await eviction.run(placement.pods_evicted_by(node, taints), timeout, report)
        await forget_baseline(client, node)
        yield
    finally:
        if cordoned:
            await uncordon(client, node)


@dataclass(frozen=True, slots=True)
class _Eviction:
    """Moves pods off a node. Both methods raise DrainRefused, whose message begins with `outcome`."""

    client: Client
    node: str
    losses: Sequence[Loss]
    waivers: Collection[Waiver]
    outcome: str

    async def accept_losses(self) -> None:
        if refusals := [loss.refusal for loss in self.losses if not loss.is_allowed(self.waivers)]:
            raise DrainRefused(f"{self.outcome}: {'; '.join(refusals)}")
        if Waiver.SKIP_HEALTH_CHECK in self.waivers or Waiver.ALLOW_STRANDING in self.waivers:
            await forget_baseline(self.client, self.node)

    async def run(
        self, pods: Sequence[Object], timeout: float, report: Callable[[str], None] | None, without_nodes: Collection[str] = ()
    ) -> dict[str, str]:
        """Return the pods that could not be evicted in time, with the reasons."""
        client = self.client
        doomed = {Key(name.namespace, name.name) for loss in self.losses if loss.waiver for name in loss.objects if name.kind == "Pod"}
        is_checked = Waiver.SKIP_HEALTH_CHECK not in self.waivers
        spares_replicas = is_checked and Waiver.IGNORE_BUDGETS not in self.waivers
        last = LastReplicas(client, (pod for pod in pods if key_of(pod) not in doomed), node_returns=False) if spares_replicas else None
        health = HealthCheck(client, timeout, self.waivers, report or (lambda line: None))
        try:
            if is_checked:
                health.baseline = await note_baseline(client, self.node, doomed)
            kept = await evict(client, pods, timeout, report, last)
            if kept and Waiver.IGNORE_BUDGETS not in self.waivers:
                reasons = "; ".join(f"{name}: {reason}" for name, reason in kept.items())
                advice = f"{Waiver.IGNORE_BUDGETS.flag} removes them anyway"
                raise DrainRefused(f"{self.outcome}, because it still has pods after {timeout:g}s: {reasons}. {advice}")
            if is_checked:  # otherwise nothing waits for their replacements
                await _delete(client, [pod for pod in pods if pod_name(pod) in kept])
            await health.confirm("its drain", without_nodes, restarts_pods=True)
        except Unhealthy as error:
            raise DrainRefused(f"{self.outcome}: {error}") from None
        return kept


async def read_placement(client: Client, names: Collection[str] = ()) -> Placement:
    """Read where pods and volumes are. names: of machines that may still have data, although their Node is deleted."""
    deleted: list[Object] = [{"metadata": {"name": name}, "spec": {}} for name in names]
    nodes = [*deleted, *await all_of(client, NODES)]
    budgets: Sequence[Object] = ()
    with suppress(Forbidden):  # they only add a note, and evictions obey them anyway
        budgets = await all_of(client, POD_DISRUPTION_BUDGETS)
    pods = await all_of(client, PODS)
    volumes = await all_of(client, PERSISTENT_VOLUMES)
    return Placement(nodes, pods, volumes, await all_of(client, VOLUME_SNAPSHOT_CONTENTS), budgets, await read_workloads(client))


async def _delete(client: Client, pods: Sequence[Object]) -> None:
    for pod in pods:
        await delete_exactly(client, PODS, pod)


async def evict(
    client: Client, pods: Sequence[Object], timeout: float, report: Callable[[str], None] | None = None, last: LastReplicas | None = None
) -> dict[str, str]:
    """Evict pods until they are gone or time is up; return those that are left and why. report: is told why a pod has to wait."""
    left = {pod_name(pod): pod for pod in pods}
    reasons = dict.fromkeys(left, "it has not terminated yet")
    evicted: set[str] = set()
    try:
        async with asyncio.timeout(timeout):
            while left:
                waiting = await last.waiting() if last else ()
                for name, pod in tuple(left.items()):
                    if uid_of(pod) in waiting and not await is_gone(client, PODS, pod):
                        reasons[name] = WAITS
                        continue
                    if name not in evicted and (reason := await _refused(client, pod)):
                        if report and reasons[name] != reason:
                            report(f"  {name} stays for now, and the drain waits up to {timeout:g}s: {reason}")
                        reasons[name] = reason
                        continue
                    evicted.add(name)
                    reasons[name] = "it has not terminated yet"
                    if await is_gone(client, PODS, pod):
                        del left[name]
                await asyncio.sleep(POLL_SECONDS if left else 0)
    except TimeoutError:
        return {name: reasons[name] for name in left}
    return {}


async def _refused(client: Client, pod: Object) -> str:
    """Ask for a pod's eviction; return why it may not go yet, "" when it may."""
    metadata = pod["metadata"]
    eviction: Object = {
        "apiVersion": "policy/v1",
        "kind": "Eviction",
        "metadata": {"name": metadata["name"], "namespace": metadata["namespace"]},
    }
    eviction["deleteOptions"] = {"preconditions": {"uid": metadata["uid"]}}  # a StatefulSet's next pod has the same name
    try:
        await client.create(PODS, eviction, subresource="eviction", name=metadata["name"])
    except NotFound:
        return ""
    except Conflict as error:
        return "" if await is_gone(client, PODS, pod) else str(error)
    except TooManyRequests as error:
        causes = (error.details or {}).get("causes", ())
        return " ".join(cause["message"] for cause in causes) or str(error)
    except ApiError as error:
        # 500: the pod has several budgets, or a webhook is down. A pod of a terminating namespace goes without an eviction.
        if error.code < 500 and not error.is_namespace_terminating:
            raise
        return "" if await is_gone(client, PODS, pod) else str(error)
    return ""


async def cordon(client: Client, node: str) -> bool:
    """Mark a node unschedulable; return whether it was schedulable before."""
    try:
        if (await client.get(NODES, node))["spec"].get("unschedulable"):
            return False
        await client.patch(NODES, node, "", {"spec": {"unschedulable": True}})
    except NotFound:
        return False
    return True


async def uncordon(client: Client, node: str) -> None:
    """Mark a node schedulable."""
    await client.patch(NODES, node, "", {"spec": {"unschedulable": None}})


def pod_name(pod: Object) -> str:
    """Return NAMESPACE/NAME."""
    return f"{namespace_of(pod)}/{name_of(pod)}"
