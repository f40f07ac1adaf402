"""Refuses a lower limit of volumes for each node if nodes have more: their pods would keep running, but could not start again."""

from collections import defaultdict
from collections.abc import Iterable

from moorings_core.base.component_helpers import pod_references
from moorings_core.base.component_helpers.csi_volumes import driver_of
from moorings_core.base.component_helpers.node_removal import pinned_values
from moorings_core.client.resources import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from moorings_core.kubernetes.controllers import pods
from moorings_core.ports.client import Client
from moorings_core.ports.losses import enumeration
from moorings_core.ports.objects import Key, Object, key_of, name_of
from moorings_core.volumes.planning.cluster_view import listed

from .drift import BoundClaim, bound_claims
from .swap_plan import SwapPlan

PARAMETER = "attachLimit"


async def attach_limit_refusals(client: Client, plan: SwapPlan) -> list[str]:
    """Raises ApiError."""
    limit = int(plan.driver.parameters.get(PARAMETER) or 0)
    if not limit or plan.old_driver is None or 0 < int(plan.old_driver.parameters.get(PARAMETER) or 0) <= limit:
        return []
    volumes = [volume for volume in await listed(client, PERSISTENT_VOLUMES) if driver_of(volume) == plan.provisioner]
    bound = bound_claims(await listed(client, PERSISTENT_VOLUME_CLAIMS), volumes)
    by_node = _claims_by_node(bound, await listed(client, PODS))
    nodes = sorted(map(name_of, await listed(client, NODES)))
    if crowded := [f"{node} has {len(by_node[node])}" for node in nodes if len(by_node[node]) > limit]:
        problem = f"{limit} is too low for the volumes in use ({enumeration(crowded)}), so some of their pods could not start"
        return [f"storage[{plan.name}].parameters.{PARAMETER}: {problem}: raise it, or move volumes to other nodes first"]
    return []


def _claims_by_node(bound: Iterable[BoundClaim], all_pods: Iterable[Object]) -> defaultdict[str, set[Key]]:
    """A volume that only one node reaches counts there even without a pod."""
    volumes = {key_of(each.claim): each.volume for each in bound}
    by_node = defaultdict[str, set[Key]](set)
    for claim, volume in volumes.items():
        for node in pinned_values(volume):
            by_node[node].add(claim)
    for pod in filter(pods.is_active, all_pods):
        claims = {Key(key_of(pod).namespace, name) for name in pod_references.claims(pod)}
        by_node[pods.node_of(pod)] |= claims & volumes.keys()
    return by_node
