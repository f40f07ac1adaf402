"""The changes whose cost is measured. Each is a generator: at a `yield` the cluster comes to rest. `number` counts its repetitions."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial

from moorings_core.client.resources import LEASES, NODES, PODS
from moorings_core.kubernetes.controllers.daemonset_pods import node_of

from . import cluster
from .fake_api import FakeApi

Change = Callable[[FakeApi, int], Iterator[None]]


def _readiness(workload: str, api: FakeApi, number: int) -> Iterator[None]:
    for conditions in (cluster.UNREADY, cluster.READY):
        api.change(PODS, f"{workload}-{number}", {"status": {"conditions": conditions}})
        yield


def _replaced(workload: str, api: FakeApi, number: int) -> Iterator[None]:
    if workload == "batch":
        api.change(PODS, f"{workload}-{number}", {"status": {"phase": "Succeeded", "conditions": cluster.UNREADY}})
    else:
        api.remove(PODS, f"{workload}-{number}")
    yield
    yield from _start_new_pods(api)


def _start_new_pods(api: FakeApi) -> Iterator[None]:
    for pod in api.newest(PODS, 3):
        if not pod.get("status"):
            started = {"spec": {"nodeName": node_of(pod) or "n0"}, "status": cluster.running(api.size.pods + api.version)}
            api.change(PODS, pod["metadata"]["name"], started)
    yield


def _heartbeat(api: FakeApi, number: int) -> Iterator[None]:
    beat = f"2030-01-01T00:00:0{number + 1}Z"
    api.change(LEASES, "n0", {"spec": {"renewTime": beat}}, "kube-node-lease")
    api.change(NODES, "n0", {"status": {"conditions": [{**cluster.READY[0], "lastHeartbeatTime": beat}]}})
    yield


def _label(api: FakeApi, number: int) -> Iterator[None]:
    api.change(NODES, f"n{number}", {"metadata": {"labels": {"rack": "r1"}}})
    yield


def _arrival(api: FakeApi, number: int) -> Iterator[None]:
    api.put(NODES, {**cluster.node(api.size.nodes + number), "spec": {}})
    for resource, obj in cluster.of_node(api.size.nodes + number):
        api.put(resource, obj)
    yield
    yield from _start_new_pods(api)


def _loss(api: FakeApi, number: int) -> Iterator[None]:
    """The node is one that has just arrived: it has as many pods at every size."""
    lost = api.size.nodes + number
    api.change(NODES, f"n{lost}", {"status": {"conditions": cluster.UNREADY}})
    yield
    api.remove(NODES, f"n{lost}")
    yield
    for resource, obj in list(cluster.of_node(lost))[:2]:
        api.remove(resource, f"n{lost}", obj["metadata"].get("namespace", ""))
    yield


OF_PODS: dict[str, Change] = {
    f"{kind}'s pod {what}": partial(change, name)
    for what, change in (("unready, ready", _readiness), ("replaced", _replaced))
    for kind, name in cluster.WORKLOADS.items()
}
REPLACED = {name: change for name, change in OF_PODS.items() if name.endswith("replaced")}
OF_NODES: dict[str, Change] = {"node's heartbeat": _heartbeat, "node's label": _label, "node arrives": _arrival, "node is lost": _loss}
ALL = OF_PODS | OF_NODES
