"""Who may change which part of a ResourceClaim's status."""

import pytest

from moorings_core.client.resources import RESOURCE_CLAIMS
from moorings_core.kubernetes.api.access.attributes import Attributes
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.access.node_view import NodeIndexes
from moorings_core.kubernetes.api.access.rbac import RbacAuthorizer
from moorings_core.kubernetes.api.admission.resource_claim_status import NODE_NAME, STATUS
from moorings_core.kubernetes.api.admission.write_guards import WriteGuards
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.errors import Invalid

from .world import World, obj

ON_N = {"nodeSelector": {"nodeSelectorTerms": [{"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["n"]}]}]}}
ALLOCATED = {"allocation": ON_N}
REPORTED = ALLOCATED | {"devices": [{"driver": "a.example.org", "pool": "p", "device": "d"}]}
ACCOUNT = "system:serviceaccount:d:driver"


def is_allowed(rule, old, new, name, node):
    resource, verb, *drivers = rule.split()
    world, user = World(), User(name, (), extra={NODE_NAME: (node,)})
    rbac = RbacAuthorizer(world.cache)
    rules = [{"apiGroups": [STATUS[0]], "resources": [f"resourceclaims/{resource}"], "verbs": [verb], "resourceNames": drivers}]
    bound = obj("ClusterRoleBinding", "r", roleRef={"kind": "ClusterRole", "name": "r"}, subjects=[{"kind": "User", "name": name}])
    world.put(obj("ClusterRole", "r", rules=rules), bound)
    asked = Attributes(user, "patch", *STATUS, "d", "claim")
    guard = WriteGuards(UnionAuthorizer({"RBAC": rbac}), rbac, world.cache, NodeIndexes(world.cache)).of(asked, asked)
    try:
        guard("UPDATE", RESOURCE_CLAIMS, "status", {"status": new}, {"status": old})
    except Invalid:
        return False
    return True


@pytest.mark.parametrize(
    ("rule", "old", "new", "name", "node", "allowed"),
    [
        ("binding patch", {}, ALLOCATED, "ann", "", True),
        ("binding update", {}, ALLOCATED, "ann", "", False),
        ("status patch", ALLOCATED, ALLOCATED | {"reservedFor": [{"name": "p"}]}, "ann", "", False),
        ("status patch", REPORTED, REPORTED, "ann", "", True),
        ("binding patch", REPORTED, {}, "ann", "", True),
        ("binding patch", REPORTED, ALLOCATED, "ann", "", False),
        ("driver arbitrary-node:patch a.example.org", ALLOCATED, REPORTED, "ann", "", True),
        ("driver arbitrary-node:patch b.example.org", ALLOCATED, REPORTED, "ann", "", False),
        ("driver associated-node:patch", ALLOCATED, REPORTED, ACCOUNT, "n", True),
        ("driver associated-node:patch", ALLOCATED, REPORTED, ACCOUNT, "m", False),
        ("driver associated-node:patch", ALLOCATED, REPORTED, "ann", "n", False),
    ],
)
def test_each_part_needs_its_own_permission(rule, old, new, name, node, allowed):
    assert is_allowed(rule, old, new, name, node) == allowed
