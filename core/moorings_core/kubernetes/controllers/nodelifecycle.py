"""Node lifecycle: a node without lease renewals becomes Unknown and is tainted, and its pods become unready.

The age of a lease counts by the local clock from when its change was seen, so clock skew does no harm. It is kept in memory only: after a
restart every node has its full grace period again. The pods are evicted by `tainteviction`.
When all nodes fall silent together, it is more likely the server that is cut off, frozen or unable to write. Then pods stay ready, and
once a node is heard again all others have a new grace period. Upstream holds back only evictions, and empties every Service.
Source of behaviour: upstream pkg/controller/nodelifecycle.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from datetime import datetime

from moorings_core.client.resources import LEASES, NODES, PODS
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.client import Update
from moorings_core.ports.cluster import Timing
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Object, condition_of, labels_of, name_of
from moorings_core.ports.simulation import is_simulated

from . import pods, writes
from .controller_ref import own_key
from .framework import Intent, PendingEvent, Result, View, Watch, WorkKey
from .node_heartbeats import Heartbeats

LEASE_NAMESPACE = "kube-node-lease"
NOT_READY = "node.kubernetes.io/not-ready"
UNREACHABLE = "node.kubernetes.io/unreachable"
PRESSURE_CONDITIONS = ("MemoryPressure", "DiskPressure", "PIDPressure")
BY_CONDITION = {
    "MemoryPressure": "node.kubernetes.io/memory-pressure",
    "DiskPressure": "node.kubernetes.io/disk-pressure",
    "PIDPressure": "node.kubernetes.io/pid-pressure",
    "NetworkUnavailable": "node.kubernetes.io/network-unavailable",
}
UNSCHEDULABLE = "node.kubernetes.io/unschedulable"
OURS = {NOT_READY, UNREACHABLE, UNSCHEDULABLE, *BY_CONDITION.values()}
ZONE = "topology.kubernetes.io/zone"
USUAL_GRACE = Timing().node_grace
LARGE_ZONE = 50
PARTIAL_SHARE = 0.55
PARTIAL_LEAST = 3
EVICTIONS_A_GRACE = 5  # nodes tainted per node_grace seconds and zone: upstream's 0.1/s with its 50 s
SLOWER = 10  # by so much in a large zone that is partly down


class NodeLifecycleController:
    """Monitors the health of nodes by their leases."""

    name = "node-controller"

    def __init__(self, timing: Timing) -> None:
        self._grace, self._check = timing.node_grace, max(timing.lease_renew / 2, 0.5)
        self._real, self._simulated = Heartbeats(self._grace), Heartbeats(max(self._grace, USUAL_GRACE))
        self._next_eviction: dict[str, datetime] = {}
        self._registered: set[str] = set()

    def watches(self) -> Sequence[Watch]:
        """Reads nodes, their leases, and the pods on them."""
        nodes = Watch(NODES, own_key, {"health": _by_health})
        return (nodes, Watch(LEASES, _node_of_lease), Watch(PODS, _node_of_ready_pod, {"node": by_node}))

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Judge one node."""
        node, name, known = view.get(NODES, key[1]), key[1], key[1] in self._registered
        if node is None:
            self._real.forget(name)
            self._simulated.forget(name)
            self._registered.discard(name)
            gone = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name}}
            return Result(events=[_about(gone, "RemovingNode", f"Removing Node {name} from Controller")] if known else ())
        result = self._judge(node, view, now)
        if known:
            return result
        self._registered.add(name)
        return replace(result, events=[*result.events, _about(node, "RegisteredNode", f"Registered Node {name} in Controller")])

    def _judge(self, node: Object, view: View, now: datetime) -> Result:
        key = ("", name_of(node))
        fresh_for = self._grace_of(node, view) - self._silence(node, view, now)
        if fresh_for <= 0 and (status := _unknown(node, now)) != node.get("status", {}):
            said = f"Node {key[1]} status is now: NodeNotReady"
            notes = [PendingEvent(node, "Normal", "NodeNotReady", said)] if _ready(node) == "True" else []
            return Result(writes.status(NODES, node, status), notes)
        again = min(max(fresh_for, 0.01), self._check) if fresh_for > 0 else self._check
        taints, wait = self._taints(node, view, now)
        if taints != (node.get("spec", {}).get("taints") or []):
            spec = {**node.get("spec", {}), "taints": taints}
            write = Update(NODES, {**node, "spec": spec})
            return Result([Intent(write, ignored_errors=(NotFound,))], requeue_after=min(again, wait))
        unready = [] if _ready(node) == "True" or self._is_in_doubt(node, view, now) else self._unready(key[1], view, now)
        return Result(unready, requeue_after=min(again, wait) if _ready(node) != "True" else max(fresh_for, 0.01))

    def _grace_of(self, node: Object, view: View) -> float:
        """Simulated nodes renew more slowly than a lab with short timers asks: their leases say how slowly, up to the usual time."""
        lease = view.get(LEASES, name_of(node), LEASE_NAMESPACE)
        asked = (lease.get("spec", {}).get("leaseDurationSeconds") or 0) if lease else USUAL_GRACE if is_simulated(node) else 0
        return max(self._grace, min(asked, USUAL_GRACE))

    def _heartbeats(self, node: Object) -> Heartbeats:
        """Simulated nodes are judged apart: that they are heard, or down by the thousand, says nothing about machines."""
        return self._simulated if is_simulated(node) else self._real

    def _silence(self, node: Object, view: View, now: datetime) -> float:
        """Return the seconds since the last heartbeat that was seen."""
        name = name_of(node)
        lease = view.get(LEASES, name, LEASE_NAMESPACE)
        beat = (condition_of(node, "Ready") or {}).get("lastHeartbeatTime")
        sign = (node["metadata"].get("uid"), (lease or {}).get("spec", {}).get("renewTime"), beat)
        return self._heartbeats(node).observe(name, sign, now, zone=_zone(node), ready=_ready(node) == "True")

    def _is_in_doubt(self, node: Object, view: View, now: datetime) -> bool:
        """Whether its pods are left alone for now. An earlier leader may have set Unknown when it was itself frozen or cut off."""
        return self._heartbeats(node).is_disrupted(now) or (
            _ready(node) == "Unknown" and self._silence(node, view, now) < self._grace_of(node, view)
        )

    def _taints(self, node: Object, view: View, now: datetime) -> tuple[list[Object], float]:
        """Return the node's taints as they should be, and the seconds after which to look again."""
        old = node.get("spec", {}).get("taints") or []
        wanted = _condition_taints(node)
        evicting, wait = self._evicting(node, view, now)
        for key in evicting:
            wanted.append((key, "NoExecute"))
        kept = [t for t in old if t["key"] not in OURS or (t["key"], t["effect"]) in wanted]
        have = {(t["key"], t["effect"]) for t in kept}
        added = [{"key": k, "effect": e, "timeAdded": timestamps.stamp(now)} for k, e in wanted if (k, e) not in have]
        return [*kept, *added], wait

    def _evicting(self, node: Object, view: View, now: datetime) -> tuple[list[str], float]:
        """Decide whether to evict the pods of a node: not if no node at all is healthy, and at a lower rate if many are not."""
        ready = _ready(node)
        if ready == "True":
            return [], self._check
        key = NOT_READY if ready == "False" else UNREACHABLE
        if not view.count(NODES, "health", "ready"):
            return [], self._check
        taints = node.get("spec", {}).get("taints") or []
        if any(t["key"] in (NOT_READY, UNREACHABLE) and t["effect"] == "NoExecute" for t in taints):
            return [key], self._check  # begun already: at most the reason changes
        pace = None if self._is_in_doubt(node, view, now) else self._pace(node, view, now)
        if pace is None:
            return [], self._check
        zone = _zone(node)
        due = self._next_eviction.get(zone, now)
        if due > now:
            return [], (due - now).total_seconds()
        self._next_eviction[zone] = datetime.fromtimestamp(now.timestamp() + pace, now.tzinfo)
        return [key], self._check

    def _pace(self, node: Object, view: View, now: datetime) -> float | None:
        """Return the seconds from one evicted node of a zone to the next; None: none at all.

        Nodes that fail together are tainted one after the other: those that are about to count, or the first would be evicted at once.
        """
        zone = _zone(node)
        size = view.count(NODES, "health", f"zone/{zone}")
        down = max(view.count(NODES, "health", f"down/{zone}"), self._heartbeats(node).down(zone, now))
        normal = self._grace / EVICTIONS_A_GRACE
        if down < PARTIAL_LEAST or down / size < PARTIAL_SHARE or down >= size:
            return normal
        return normal * SLOWER if size > LARGE_ZONE else None

    @staticmethod
    def _unready(name: str, view: View, now: datetime) -> list[Intent]:
        """Set the pods of an unreachable node to not ready, so that Services don't lead there: its kubelet can't report it."""
        intents: list[Intent] = []
        for pod in view.by_index(PODS, "node", name):
            if not pods.is_ready(pod):
                continue
            updated = [
                {**c, "status": "False", "lastTransitionTime": timestamps.stamp(now)} if c["type"] == "Ready" else c
                for c in pod["status"]["conditions"]
            ]
            note = PendingEvent(pod, "Warning", "NodeNotReady", "Node is not ready")
            intents.extend(replace(intent, done=note) for intent in writes.status(PODS, pod, {**pod["status"], "conditions": updated}))
        return intents


def _about(node: Object, reason: str, text: str) -> PendingEvent:
    return PendingEvent(node, "Normal", reason, f"Node {name_of(node)} event: {text}")


def by_node(pod: Object) -> Iterable[str]:
    """Index function "node": the name of the node a pod is on, "" for none."""
    return (str(pod["spec"].get("nodeName") or ""),)


def _ready(node: Object) -> str:
    return str((condition_of(node, "Ready") or {}).get("status", "Unknown"))


def _zone(node: Object) -> str:
    zone = str(labels_of(node).get(ZONE, ""))
    return f"simulated {zone}" if is_simulated(node) else zone


def _unknown(node: Object, now: datetime) -> Object:
    status = node.get("status", {})
    updated: list[Object] = list(status.get("conditions") or ())
    for kind in ("Ready", *PRESSURE_CONDITIONS):
        old = conditions.pick(updated, kind)
        if old is not None and old["status"] == "Unknown":
            continue
        reason, message = "NodeStatusUnknown", "Kubelet stopped posting node status."
        if old is None:
            reason, message = "NodeStatusNeverUpdated", "Kubelet never posted node status."
        when = timestamps.stamp(now)
        new = {**(old or {"type": kind}), "status": "Unknown", "reason": reason, "message": message, "lastTransitionTime": when}
        updated = [new if c["type"] == kind else c for c in updated] if old else [*updated, new]
    return {**status, "conditions": updated}


def _condition_taints(node: Object) -> list[tuple[str, str]]:
    wanted = [(taint, "NoSchedule") for kind, taint in BY_CONDITION.items() if conditions.is_true(node, kind)]
    ready = _ready(node)
    if ready != "True":
        wanted.append((NOT_READY if ready == "False" else UNREACHABLE, "NoSchedule"))
    if node.get("spec", {}).get("unschedulable"):
        wanted.append((UNSCHEDULABLE, "NoSchedule"))
    return wanted


def _node_of_lease(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    lease = new if new is not None else old
    if lease is not None and lease["metadata"].get("namespace") == LEASE_NAMESPACE:
        yield ("", name_of(lease))


def _node_of_ready_pod(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A pod reported as ready on a node that is not: its status is stale."""
    if new is None or not pods.is_ready(new):
        return ()
    node = view.get(NODES, pods.node_of(new))
    return [("", name_of(node))] if node is not None and _ready(node) != "True" else ()


def _by_health(node: Object) -> Iterable[str]:
    """Index function "health": "zone/ZONE", and "ready" or "down/ZONE"."""
    return f"zone/{_zone(node)}", "ready" if _ready(node) == "True" else f"down/{_zone(node)}"
