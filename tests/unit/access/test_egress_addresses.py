"""Who may change a Namespace's egress addresses."""

from contextlib import nullcontext

import pytest

from moorings_core.client.resources import NAMESPACES
from moorings_core.kubernetes.api.access.attributes import Attributes
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.access.node_view import NodeIndexes
from moorings_core.kubernetes.api.access.rbac import RbacAuthorizer
from moorings_core.kubernetes.api.admission.write_guards import WriteGuards
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.errors import Forbidden
from moorings_core.ports.network import EGRESS_ADDRESSES

from .world import World, obj


def namespace(addresses):
    return {"metadata": {"name": "shop", "annotations": {EGRESS_ADDRESSES: addresses} if addresses else None}}


@pytest.mark.parametrize("subresource", ["", "status"])
@pytest.mark.parametrize(
    ("resource", "old", "new", "allowed"),
    [
        ("namespaces", "", "192.0.2.1", False),
        ("namespaces", "192.0.2.1", "", False),
        ("namespaces", "192.0.2.1", "192.0.2.1", True),
        ("nodes", "", "192.0.2.1", True),
    ],
)
def test_a_change_takes_the_permission_to_patch_nodes(subresource, resource, old, new, allowed):
    world = World()
    rbac = RbacAuthorizer(world.cache)
    world.put(obj("ClusterRole", "r", rules=[{"apiGroups": [""], "resources": [resource], "verbs": ["patch"]}]))
    world.put(obj("ClusterRoleBinding", "r", roleRef={"kind": "ClusterRole", "name": "r"}, subjects=[{"kind": "User", "name": "ann"}]))
    asked = Attributes(User("ann", ()), "patch", "", "namespaces", subresource, "shop", "shop")
    guard = WriteGuards(UnionAuthorizer({"RBAC": rbac}), rbac, world.cache, NodeIndexes(world.cache)).of(asked, asked)
    with nullcontext() if allowed else pytest.raises(Forbidden, match="patch on nodes"):
        guard("UPDATE", NAMESPACES, subresource, namespace(new), namespace(old))
