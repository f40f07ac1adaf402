"""Authorization of changes to the objects in kube-system that configure servers and agents, the cluster file above all.

Many programs may write ConfigMaps, Secrets or Leases in kube-system for their own purposes. Choosing the store, a backend or the
addresses of the API servers amounts to cluster-admin, so it takes what upstream requires for granting permissions that one does not
have: the verb `escalate` on ClusterRoles.
"""

from dataclasses import dataclass

from moorings_core.config.cluster_map import NAME
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.network import CLAIMS
from moorings_core.ports.objects import Object, Resource

from .attributes import RBAC, Attributes, forbidden
from .authorizer import UnionAuthorizer
from .node_authorizer import node_of

RESOURCES = frozenset({("", "configmaps"), ("", "secrets"), ("coordination.k8s.io", "leases")})
PROTECTED_NAMES = frozenset({("configmaps", NAME), ("secrets", NAME), ("secrets", "moorings-ca-rotation")})
SERVER_LABEL = "apiserver.kubernetes.io/identity"


@dataclass(frozen=True, slots=True)
class ClusterFileGuard:
    """The guard of a request that writes one of RESOURCES in kube-system."""

    access: UnionAuthorizer
    user: User

    def __call__(self, operation: str, resource: Resource, subresource: str, new: Object | None, old: Object | None) -> None:
        """Refuse a change of a protected object by users without the verb escalate. Raises Forbidden."""
        protected = next((obj for obj in (new, old) if obj is not None and self._is_protected(resource.plural, obj)), None)
        if protected is None or (new is not None and old is not None and _effective_parts(new) == _effective_parts(old)):
            return
        if not self.access.decide(Attributes(self.user, "escalate", RBAC, "clusterroles")).allowed:
            why = "changing the cluster's configuration requires the verb escalate on clusterroles"
            raise forbidden(resource.group, resource.plural, protected["metadata"].get("name", ""), why)

    def _is_protected(self, plural: str, obj: Object) -> bool:
        metadata = obj["metadata"]
        if plural == "leases":
            return SERVER_LABEL in (metadata.get("labels") or {})
        if (plural, metadata.get("name")) == ("configmaps", CLAIMS):
            return node_of(self.user) is None  # NodeRestriction confines a node to its own entry
        return (plural, metadata.get("name")) in PROTECTED_NAMES


def _effective_parts(obj: Object) -> list[object]:
    """Return what components act on. An owner would have the garbage collector delete the object, and `immutable` would freeze it."""
    metadata = obj["metadata"]
    return [
        {field: value for field, value in obj.items() if value and field not in ("apiVersion", "kind", "metadata")},
        *(metadata.get(field) or [] for field in ("ownerReferences", "finalizers")),
        *({key: value for key, value in (metadata.get(field) or {}).items() if _is_reserved(key)} for field in ("labels", "annotations")),
    ]


def _is_reserved(key: str) -> bool:
    return key == SERVER_LABEL or f".{key.partition('/')[0]}".endswith(".moorings.dev")
