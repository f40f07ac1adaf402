"""Drains a node as `kubectl drain` does, and reports pods and data that would be lost before anything is evicted.

Source: k8s.io/kubectl pkg/drain: filters.go (DaemonSets, mirror pods, pods without a controller), drain.go (evictions refused by a
PodDisruptionBudget are answered with 429 and tried again).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError, Conflict, MooringsError, NotFound, TooManyRequests
from moorings_core.ports.objects import Object

from .resources import NODES, PERSISTENT_VOLUMES, PODS

MIRROR = "kubernetes.io/config.mirror"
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
    for pod in pods:
        metadata = pod["metadata"]
        controller = next((owner for owner in metadata.get("ownerReferences", ()) if owner.get("controller")), None)
        ended = pod.get("status", {}).get("phase") in ("Succeeded", "Failed")
        if MIRROR in metadata.get("annotations", {}) or (controller is not None and controller["kind"] == "DaemonSet"):
            continue
        movable.append(pod)
        if controller is None and not ended:
            losses.append(f"pod {pod_name(pod)}, which no controller would recreate")
    for volume in volumes:
        if _is_only_on(volume, node):
            claim = volume["spec"].get("claimRef", {})
            of_claim = f" of claim {claim['namespace']}/{claim['name']}" if claim else ""
            losses.append(f"volume {volume['metadata']['name']}{of_claim}, whose data is on this node")
    return Plan(tuple(movable), tuple(losses))


async def drain(
    client: Client, node: str, timeout: float, *, running: bool, force: bool, report: Callable[[str], None] | None = None
) -> list[str]:
    """Evict a node's pods and wait until they are gone; return what is lost. Raises DrainRefused: then pods may run there again.

    running: whether the node has power; pods of one that has not are gone already, and go from the API with their node.
    """
    work = await checked_plan(client, node, force=force)
    cordoned = await cordon(client, node)
    if not running:
        return list(work.losses)
    try:
        kept = await evict(client, work.movable, timeout, report)
        if kept and not force:
            reasons = "; ".join(f"{name}: {reason}" for name, reason in kept.items())
            raise DrainRefused(
                f"{node} was not removed, because it still has pods after {timeout:g}s: {reasons}. --force removes it anyway"
            )
        return [*work.losses, *(f"pod {name} was lost with its node: {reason}" for name, reason in kept.items())]
    except BaseException:
        if cordoned:
            await uncordon(client, node)
        raise


async def checked_plan(client: Client, node: str, *, force: bool) -> Plan:
    """Plan the drain of a node from the API. Raises DrainRefused if something would be lost, unless forced."""
    pods = [pod for pod in (await client.list(PODS)).items if pod["spec"].get("nodeName") == node]
    work = plan(node, pods, (await client.list(PERSISTENT_VOLUMES)).items)
    if work.losses and not force:
        raise DrainRefused(
            f"{node} was not removed, because this would be lost with it: {'; '.join(work.losses)}. --force removes it anyway"
        )
    return work


async def evict(client: Client, pods: Sequence[Object], timeout: float, report: Callable[[str], None] | None = None) -> dict[str, str]:
    """Evict pods until they are gone or time is up; return those that are left and why. report: is told why a pod has to wait."""
    left = {pod_name(pod): pod for pod in pods}
    reasons = dict.fromkeys(left, "it has not terminated yet")
    evicted: set[str] = set()
    try:
        async with asyncio.timeout(timeout):
            while left:
                for name, pod in tuple(left.items()):
                    if name not in evicted and (reason := await _refused(client, pod)):
                        if report and reasons[name] != reason:
                            report(f"  {name} stays for now: {reason}")
                        reasons[name] = reason
                        continue
                    evicted.add(name)
                    reasons[name] = "it has not terminated yet"
                    if await _is_gone(client, pod):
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
        return "" if await _is_gone(client, pod) else str(error)
    except TooManyRequests as error:
        causes = (error.details or {}).get("causes", ())
        return " ".join(cause["message"] for cause in causes) or str(error)
    except ApiError as error:
        # 500: the pod has several budgets, or a webhook is down. A pod of a terminating namespace goes without an eviction.
        if error.code < 500 and not error.is_namespace_terminating:
            raise
        return "" if await _is_gone(client, pod) else str(error)
    return ""


async def _is_gone(client: Client, pod: Object) -> bool:
    metadata = pod["metadata"]
    try:
        found = await client.get(PODS, metadata["name"], metadata["namespace"])
    except NotFound:
        return True
    return bool(found["metadata"]["uid"] != metadata["uid"])  # a StatefulSet's next one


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


def _is_only_on(volume: Object, node: str) -> bool:
    """Whether a volume can be reached from no other node."""
    terms = volume["spec"].get("nodeAffinity", {}).get("required", {}).get("nodeSelectorTerms", ())
    return bool(terms) and all(
        any(e["operator"] == "In" and e.get("values") == [node] for e in (*term.get("matchExpressions", ()), *term.get("matchFields", ())))
        for term in terms
    )


def pod_name(pod: Object) -> str:
    """Return NAMESPACE/NAME."""
    return f"{pod['metadata']['namespace']}/{pod['metadata']['name']}"
