"""The workloads that will ask a class for a volume that it can no longer give."""

from collections.abc import Callable, Iterator, Sequence

from moorings_core.base.component_helpers import pod_references
from moorings_core.client.resources import PODS, STATEFUL_SETS
from moorings_core.kubernetes.controllers import pods
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.ports.client import Client
from moorings_core.ports.losses import Loss, LossKind, ObjectName, Waiver
from moorings_core.ports.objects import Key, Object, key_of, spec_of
from moorings_core.volumes.controllers.moves.preflight import is_ephemeral
from moorings_core.volumes.planning.cluster_view import listed

IsUnserved = Callable[[Object], bool]
"""Whether a claim or a claim template gets no volume after the swap"""


async def losses(client: Client, claims: Sequence[Object], is_unserved: IsUnserved, reason: str) -> list[Loss]:
    """Return the StatefulSets that can't scale up, and the pods that can't start or be replaced. Raises ApiError."""
    stateful_sets = [
        ObjectName.of(STATEFUL_SETS.kind, stateful_set)
        for stateful_set in await listed(client, STATEFUL_SETS)
        if any(is_unserved(_as_claim(template)) for template in stateful_set["spec"].get("volumeClaimTemplates") or ())
    ]
    unserved = list(filter(is_unserved, claims))
    unbound = {key_of(claim) for claim in unserved if not claim["spec"].get("volumeName")}
    candidates = await listed(client, PODS) if unbound or any(map(is_ephemeral, unserved)) else ()
    stranded = [ObjectName.of(PODS.kind, pod) for pod in candidates if pods.is_active(pod) and _is_stranded(pod, unbound, is_unserved)]
    return [
        Loss(LossKind.CLASS, "volumes for new replicas of", stateful_sets, f"{reason}, so give their claim templates another class"),
        Loss(LossKind.CLASS, "new volumes for the pods", stranded, f"{reason}, so they can't start or be replaced", Waiver.ALLOW_STRANDING),
    ]


def _is_stranded(pod: Object, unbound: set[Key], is_unserved: IsUnserved) -> bool:
    if any(Key(key_of(pod).namespace, name) in unbound for name in pod_references.claims(pod)):
        return True
    return controller_of(pod) is not None and any(map(is_unserved, _ephemeral_claims(pod)))


def _ephemeral_claims(pod: Object) -> Iterator[Object]:
    for volume in pod["spec"].get("volumes") or ():
        if volume.get("ephemeral"):
            yield _as_claim(volume["ephemeral"]["volumeClaimTemplate"])


def _as_claim(template: Object) -> Object:
    return {"metadata": template.get("metadata") or {}, "spec": spec_of(template)}
