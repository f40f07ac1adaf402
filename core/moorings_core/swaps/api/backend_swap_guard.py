"""Authorization of BackendSwaps. The controller changes the cluster file for whoever writes one, so that takes the same rights."""

from dataclasses import dataclass

from moorings_core.config.cluster_map import NAME, NAMESPACE
from moorings_core.kubernetes.api.access.attributes import RBAC, Attributes, forbidden
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.objects import Object, Resource

SWAPS = ("moorings.dev", "backendswaps")
DEFINITIONS = ("apiextensions.k8s.io", "customresourcedefinitions")
DEFINITION = "backendswaps.moorings.dev"
"""Its defaults and its conversion could rewrite the swaps of others"""


@dataclass(frozen=True, slots=True)
class BackendSwapGuard:
    """The guard of a request that writes one of SWAPS or DEFINITIONS."""

    access: UnionAuthorizer
    user: User

    def __call__(self, operation: str, resource: Resource, subresource: str, new: Object | None, old: Object | None) -> None:
        """Refuse users who may not change the cluster file. Raises Forbidden."""
        name = (new or old or {}).get("metadata", {}).get("name", "")
        if (resource.group, resource.plural) == DEFINITIONS and name != DEFINITION:
            return
        escalate = Attributes(self.user, "escalate", RBAC, "clusterroles")
        patch = Attributes(self.user, "patch", "", "configmaps", namespace=NAMESPACE, name=NAME)
        if not (self.access.decide(escalate).allowed and self.access.decide(patch).allowed):
            why = f"a swap requires the verb escalate on clusterroles, and patch on the ConfigMap {NAMESPACE}/{NAME}"
            raise forbidden(resource.group, resource.plural, name, why)
