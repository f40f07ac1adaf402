"""The workloads that will ask a class for a volume that it can no longer give."""

from collections.abc import Callable, Iterator, Sequence

from moorings_core.base.component_helpers import pod_references
from moorings_core.base.component_helpers.idle_workloads import idle_pods
from moorings_core.client.resources import PODS, STATEFUL_SETS
from moorings_core.client.workloads import read_workloads
from moorings_core.kubernetes.controllers import pods
from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.ports.client import Client
from moorings_core.ports.losses import Loss, LossKind, ObjectName, Waiver
from moorings_core.ports.objects import Key, Object, key_of, spec_of
from moorings_core.volumes.controllers.moves.preflight import is_ephemeral
from moorings_core.volumes.planning.cluster_view import listed

NO_DEFAULT = "no class would be the default"
IsUnserved = Callable[[Object], bool]
"""Whether a claim or a claim template gets no volume after the swap"""


async def losses(client: Client, claims: Sequence[Object], is_unserved: IsUnserved, reason: str) -> list[Loss]:
    """Return the StatefulSets that can't scale up, and the present and future pods that can't start. Raises ApiError."""
    workloads = await read_workloads(client)
    stateful_sets = [
        ObjectName.of(STATEFUL_SETS.kind, stateful_set)
        for stateful_set in workloads[STATEFUL_SETS.kind]
        if any(is_unserved(_as_claim(template)) for template in stateful_set["spec"].get("volumeClaimTemplates") or ())
    ]
    unserved = list(filter(is_unserved, claims))
    unbound = {key_of(claim) for claim in unserved if not claim["spec"].get("volumeName")}
    candidates = await listed(client, PODS) if unbound or any(map(is_ephemeral, unserved)) else ()
    stranded = [ObjectName.of(PODS.kind, pod) for pod in candidates if pods.is_active(pod) and _is_stranded(pod, unbound, is_unserved)]
    idle = [name for name, pod in idle_pods(workloads) if _uses_any(pod, unbound) or any(map(is_unserved, _ephemeral_claims(pod)))]
    return [
        Loss(LossKind.CLASS, "volumes for new replicas of", stateful_sets, f"{reason}, so give their claim templates another class"),
        Loss(LossKind.CLASS, "new volumes for the pods", stranded, f"{reason}, so they can't start or be replaced", Waiver.ALLOW_STRANDING),
        Loss(LossKind.CLASS, "volumes for the future pods of", idle, f"{reason}, so they can't start", Waiver.ALLOW_STRANDING),
    ]


def is_about_default(loss: Loss) -> bool:
    """Whether a loss goes away once another class is the default."""
    return loss.advice.startswith(NO_DEFAULT)


def _uses_any(pod: Object, claims: set[Key]) -> bool:
    return any(Key(key_of(pod).namespace, name) in claims for name in pod_references.claims(pod))


def _is_stranded(pod: Object, unbound: set[Key], is_unserved: IsUnserved) -> bool:
    if _uses_any(pod, unbound):
        return True
    return controller_of(pod) is not None and any(map(is_unserved, _ephemeral_claims(pod)))


def _ephemeral_claims(pod: Object) -> Iterator[Object]:
    for volume in pod["spec"].get("volumes") or ():
        if volume.get("ephemeral"):
            yield _as_claim(volume["ephemeral"]["volumeClaimTemplate"])


def _as_claim(template: Object) -> Object:
    return {"metadata": template.get("metadata") or {}, "spec": spec_of(template)}
