"""Asks the offline scheduler whether the pods that a move deletes can be replaced beside the new volume."""

import asyncio

from moorings_core.capacity import profiles, snapshot
from moorings_core.capacity.cluster_copy import ClusterCopy
from moorings_core.client.resources import NODES, PERSISTENT_VOLUMES
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key, Object, key_of, labels_of, name_of
from moorings_core.volumes.controllers.moves.placement import MovePlan

TARGET = "storage.moorings.dev/move-target"
"""A node label that exists only in the scheduler's copy of the cluster"""


async def refusals(client: Client, plan: MovePlan, pods: set[Key]) -> list[str]:
    """Return why replacements of pods would stay Pending after a move. Raises ApiError."""
    scheduler = OfflineScheduler((await profiles.of_cluster(client, None))[0])
    try:
        cluster = await snapshot.take(client, scheduler.resources)
    except* ApiError as errors:
        raise errors.exceptions[0] from None
    cluster[NODES] = [_as_target(node) if name_of(node) == plan.target_node else node for node in cluster[NODES]]
    others = [volume for volume in cluster[PERSISTENT_VOLUMES] if name_of(volume) != name_of(plan.source)]
    cluster[PERSISTENT_VOLUMES] = [*others, _moved_volume(plan)]
    copy = await asyncio.to_thread(ClusterCopy, scheduler, cluster)
    running = copy.pods_on(plan.source_node) if plan.source_node in scheduler.nodes.index else []
    fates = [copy.displace(pod, "moved") for pod in running if key_of(pod) in pods]
    await asyncio.to_thread(copy.schedule)
    return [
        f"pod {key_of(fate.pod)} could not be replaced on {plan.target_node}, so choose another --node: {fate.reason}"
        for fate in fates
        if fate is not None and fate.outcome != "placed"
    ]


def _as_target(node: Object) -> Object:
    return node | {"metadata": node["metadata"] | {"labels": {**labels_of(node), TARGET: "true"}}}


def _moved_volume(plan: MovePlan) -> Object:
    """Return the claim's volume as the scheduler would see it after the move; the old one's zone labels no longer apply."""
    term = {"matchExpressions": [{"key": TARGET, "operator": "In", "values": ["true"]}]}
    spec = plan.source["spec"] | {"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}
    if plan.wanted.driver:
        spec["csi"] = {"driver": plan.wanted.driver, "volumeHandle": name_of(plan.source)}
    return plan.source | {"metadata": plan.source["metadata"] | {"labels": {}}, "spec": spec}
