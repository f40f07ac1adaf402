"""An update of a Service can't take the external IP and port of another namespace."""

from contextlib import nullcontext

import pytest

from moorings_core.client.resources import SERVICES
from moorings_core.kubernetes.api.access.authorizer import UnionAuthorizer
from moorings_core.kubernetes.api.access.node_view import NodeIndexes
from moorings_core.kubernetes.api.access.rbac import RbacAuthorizer
from moorings_core.kubernetes.api.admission.write_guards import WriteGuards
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.ports.errors import Forbidden

from .world import World, ask, obj


def service(namespace="blog", address="192.0.2.1", port=80, **spec):
    return obj("Service", "web", namespace, spec={"externalIPs": [address], "ports": [{"port": port}], **spec})


@pytest.mark.parametrize(
    ("old", "new", "allowed"),
    [
        (service(address="192.0.2.2"), service(), False),
        (service(address="192.0.2.2"), service(address="::ffff:192.0.2.1"), False),
        (service(port=81), service(), False),
        (service(type="ExternalName"), service(), False),
        (service(port=81), service(port=82), True),
        (service(), service(ports=[{"port": 80}, {"port": 81}]), True),
        (service("shop", port=81), service("shop"), True),
    ],
)
def test_an_update_may_not_add_a_conflict(old, new, allowed):
    world = World()
    rbac = RbacAuthorizer(world.cache)
    world.put(service("shop"))
    asked = ask(User("ann", ()), "patch", "services", "web", old["metadata"]["namespace"])
    guard = WriteGuards(UnionAuthorizer({"RBAC": rbac}), rbac, world.cache, NodeIndexes(world.cache)).of(asked, asked)
    with nullcontext() if allowed else pytest.raises(Forbidden, match=r"192\.0\.2\.1 with port 80/TCP"):
        guard("UPDATE", SERVICES, "", new, old)
