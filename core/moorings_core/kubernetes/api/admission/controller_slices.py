"""Who may write EndpointSlices in the name of their controller.

Cluster DNS can't watch Pods, so it takes the controller's slices as proof that a pod's address belongs to their namespace, and gives the
address a reverse name only from them. A Role for one namespace's slices must not be enough to forge that proof.
"""

from dataclasses import dataclass

from moorings_core.kubernetes.api.access.attributes import Attributes, forbidden
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.dns import MANAGED_BY, SERVICE_NAME, SLICE_CONTROLLER
from moorings_core.ports.objects import Object, Resource, labels_of

SLICES = ("discovery.k8s.io", "endpointslices")


@dataclass(frozen=True, slots=True)
class ControllerSliceGuard:
    """The guard of a request that writes an EndpointSlice."""

    access: UnionAuthorizer
    user: User

    def __call__(self, operation: str, resource: Resource, subresource: str, new: Object | None, old: Object | None) -> None:
        """Raise Forbidden if the write changes what the controller vouches for, and the user can't write all namespaces' slices."""
        if new is None or _vouched(new) in (None, _vouched(old)):
            return
        if not self.access.decide(Attributes(self.user, "create", *SLICES)).allowed:
            reason = f"the label {MANAGED_BY}={SLICE_CONTROLLER} requires the verb create on endpointslices in all namespaces"
            raise forbidden(*SLICES, new["metadata"].get("name", ""), f"{reason}; use a value of your own")


def _vouched(piece: Object | None) -> object:
    """Finalizers count, because they would keep a slice after its addresses have passed to other pods."""
    if piece is None or (labels := labels_of(piece)).get(MANAGED_BY) != SLICE_CONTROLLER:
        return None
    metadata = piece["metadata"]
    return labels.get(SERVICE_NAME), piece.get("endpoints") or [], metadata.get("finalizers") or [], metadata.get("ownerReferences") or []
