"""Which nodes may read the fragments, which hold private keys: those that serve."""

from __future__ import annotations

from moorings_core.client.resources import NODES, ROLE_BINDINGS
from moorings_core.ports.gateway import NAMESPACE
from moorings_core.ports.objects import Key
from moorings_gateway.resources import ROLES

from .view import Outcome, View

NAME = "fragments"


def reconcile_access(view: View, key: Key) -> Outcome:
    """Return the Role that reads fragments, and its binding."""
    metadata = {"namespace": NAMESPACE, "name": NAME}
    subjects = [("Group", "system:nodes")]
    if view.parameters.get("nodeSelector"):
        subjects = [("User", f"system:node:{node['metadata']['name']}") for node in view.select(NODES, "selected", "true")]
    role = {"metadata": metadata, "rules": [{"apiGroups": [""], "resources": ["secrets"], "verbs": ["list", "watch"]}]}
    binding = {
        "metadata": metadata,
        "roleRef": {"apiGroup": ROLES.group, "kind": "Role", "name": NAME},
        "subjects": [{"apiGroup": ROLES.group, "kind": kind, "name": name} for kind, name in subjects],
    }
    return Outcome(objects=[(ROLES, role), (ROLE_BINDINGS, binding)])
