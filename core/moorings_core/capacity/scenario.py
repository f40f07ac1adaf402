"""One question of `moorings what-if`, and its answer on a snapshot."""

import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from random import Random

from moorings_core.client import resources as r
from moorings_core.kubernetes.controllers import daemonset_pods
from moorings_core.kubernetes.controllers.pods import is_active
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.profiles.profile import Profile
from moorings_core.kubernetes.scheduler.state.node_info import NodeInfoTable
from moorings_core.kubernetes.scheduler.state.pod_resources import CPU, MEMORY
from moorings_core.ports.objects import Object, key_of, name_of

from . import drain, node_changes
from .additions import Additions, Applier
from .cluster_copy import ClusterCopy, Fate
from .manifests import Manifest
from .node_changes import NewNode
from .snapshot import Snapshot

Requests = Mapping[str, tuple[int, int, int, int]]
"""node -> requested and allocatable millicores, requested and allocatable bytes of memory"""


@dataclass(frozen=True, slots=True)
class Scenario:
    """The options of the command; all changes happen together."""

    manifests: Sequence[Manifest] = ()
    replicas: int | None = None
    drain: Sequence[str] = ()
    remove_nodes: Sequence[str] = ()
    add_nodes: Sequence[str] = ()
    namespace: str = "default"
    seed: int = 0


@dataclass(slots=True)
class Answer:
    """before, after: of the nodes that take pods. nodes: those "added", "removed" and "drained"."""

    fates: list[Fate]
    before: Requests
    after: Requests
    nodes: Mapping[str, Sequence[str]]
    notes: list[str]
    seconds: dict[str, float] = field(default_factory=dict)


async def answer(scenario: Scenario, cluster: Snapshot, profiles: Sequence[Profile]) -> Answer:
    """Return what would happen. Raises BadInput."""
    begun, nodes = time.perf_counter(), cluster[r.NODES]
    new, removed = node_changes.added(scenario.add_nodes, nodes), _removed(scenario, nodes)
    drained = [node_changes.node_named(name, nodes) for name in dict.fromkeys(scenario.drain) if name not in removed]
    staying = [node for node in nodes if name_of(node) not in removed]
    additions = await _additions(scenario, cluster, staying, [each.node for each in new])
    admitted = time.perf_counter()
    copy = ClusterCopy(OfflineScheduler(profiles, seed=scenario.seed), cluster)
    before, copied = _requests(copy.scheduler.nodes), time.perf_counter()
    _change(copy, cluster, additions, new, removed, drained)
    _enqueue(copy, cluster, additions, profiles, removed)
    drain.Drain(copy, cluster[r.POD_DISRUPTION_BUDGETS]).run(names := [name_of(node) for node in drained])
    changed = {"added": [name_of(each.node) for each in new], "removed": sorted(removed), "drained": names}
    seconds = {"admit": admitted - begun, "copy": copied - admitted, "decide": time.perf_counter() - copied}
    return Answer(copy.fates, before, _requests(copy.scheduler.nodes), changed, additions.notes, seconds)


def _removed(scenario: Scenario, nodes: Sequence[Object]) -> set[str]:
    random, removed = Random(scenario.seed), set[str]()
    for text in scenario.remove_nodes:
        removed.update(node_changes.chosen(text, [node for node in nodes if name_of(node) not in removed], random))
    return removed


async def _additions(scenario: Scenario, cluster: Snapshot, staying: Sequence[Object], new: Sequence[Object]) -> Additions:
    if not scenario.manifests and not (new and cluster[r.DAEMON_SETS]):
        return Additions()
    from .dry_run import dry_run  # the API server's code takes a while to import

    async with dry_run(pod_groups=r.POD_GROUPS in cluster) as api:
        return await Applier(api, cluster, scenario.namespace).apply(scenario.manifests, scenario.replicas, [*staying, *new], new)


def _change(
    copy: ClusterCopy, cluster: Snapshot, additions: Additions, new: Sequence[NewNode], removed: set[str], drained: Sequence[Object]
) -> None:
    drivers = {name_of(each): each for each in cluster[r.CSI_NODES]}
    copy.add(r.NODES, (each.node for each in new))
    copy.add(r.CSI_NODES, (drivers[model] | {"metadata": {"name": name_of(node)}} for node, model in new if model in drivers))
    for resource, objects in additions.objects.items():
        copy.add(resource, objects)
    for claim in additions.objects[r.PERSISTENT_VOLUME_CLAIMS]:
        copy.add_claim(claim)
    for pod in additions.ending:
        copy.end(pod, "replaced", "its workload is changed or scaled down")
    for name in sorted(removed):
        drain.remove(copy, name)
    for node in drained:
        drain.cordon(copy, node)


def _enqueue(copy: ClusterCopy, cluster: Snapshot, additions: Additions, profiles: Sequence[Profile], removed: set[str]) -> None:
    names, ending = {each.name for each in profiles}, set(map(key_of, additions.ending))
    pending = [pod for pod in cluster[r.PODS] if not pod["spec"].get("nodeName") and is_active(pod) and key_of(pod) not in ending]
    pending = [pod for pod in pending if not (drain.is_of_its_node(pod) and daemonset_pods.node_of(pod) in removed)]
    for pod in additions.daemons:
        copy.enqueue(pod, "daemon")
    for pod in sorted(pending, key=lambda each: each["metadata"].get("creationTimestamp", "")):
        copy.enqueue(pod, "pending")
    for pod in additions.pods:
        copy.enqueue(pod, "added")
    copy.fates += [Fate(pod, "added", "refused", reason=reason) for pod, reason in additions.refused]
    for name in sorted({each.pod["spec"].get("schedulerName") for each in copy.fates if each.outcome == "waits"} - names - {None}):
        additions.notes.append(f"The scheduler {name} is not known here; its pods are placed as {profiles[0].name} would.")


def _requests(table: NodeInfoTable) -> Requests:
    rows = [column[table.resource(name)].tolist() for name in (CPU, MEMORY) for column in (table.requested, table.allocatable)]
    amounts = list(zip(*rows, strict=True))
    return {name: amounts[at] for name, at in table.index.items() if not (table.nodes[at] or {}).get("spec", {}).get("unschedulable")}
