"""Who may choose a Namespace's egress addresses.

Firewalls outside of the cluster trust these addresses. A Role can allow a tenant to edit its own Namespace, which must not be enough
to take another tenant's address. They are addresses of nodes, so it takes the permission to patch all Nodes.
"""

from dataclasses import dataclass

from moorings_core.kubernetes.api.access.attributes import Attributes, forbidden
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.network import EGRESS_ADDRESSES
from moorings_core.ports.objects import Object, Resource


@dataclass(frozen=True, slots=True)
class EgressAddressGuard:
    """The guard of a request that writes a Namespace or one of its subresources."""

    access: UnionAuthorizer
    user: User

    def __call__(self, operation: str, resource: Resource, subresource: str, new: Object | None, old: Object | None) -> None:
        """Raise Forbidden if the annotation changes and the user lacks the permission."""
        if new is None or _addresses(new) == _addresses(old):
            return
        if not self.access.decide(Attributes(self.user, "patch", "", "nodes")).allowed:
            reason = f"changing the annotation {EGRESS_ADDRESSES} requires the verb patch on nodes"
            raise forbidden("", resource.plural, new["metadata"].get("name", ""), reason)


def _addresses(namespace: Object | None) -> object:
    return (((namespace or {}).get("metadata") or {}).get("annotations") or {}).get(EGRESS_ADDRESSES) or ""
