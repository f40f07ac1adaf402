"""Which nodes may read the fragments, which hold private keys: those that serve."""

from collections.abc import Sequence

from moorings_core.client.resources import NODES, ROLE_BINDINGS
from moorings_core.ports.gateway import NAMESPACE
from moorings_core.ports.objects import Key, Object, Resource, name_of
from moorings_gateway.resources import ROLES

from .view import Outcome, View

NAME = "fragments"
NODE_USER = "system:node:"
ALL_NODES = "system:nodes"
KEY = Key(NAMESPACE, NAME)


def reconcile_access(view: View, key: Key) -> Outcome:
    """Return the Role that reads fragments, and its binding. With a nodeSelector that lasts only until the shards have theirs."""
    role = {"metadata": KEY._asdict(), "rules": [{"apiGroups": [""], "resources": ["secrets"], "verbs": ["list", "watch"]}]}
    if not view.parameters.get("nodeSelector"):
        return Outcome(objects=[(ROLES, role), *_binding(KEY, "Group", [ALL_NODES])])
    selected = view.select(NODES, "selected", "true") if view.get(ROLE_BINDINGS, KEY) else ()
    waiting = [node for node in selected if not view.is_in_place(name_of(node), ROLE_BINDINGS, _key)]
    return Outcome(objects=[(ROLES, role), *_binding(KEY, "User", _users(waiting))])


def reconcile_binding(shard: int, view: View, key: Key) -> Outcome:
    """Return the binding of one shard. Without a nodeSelector it lasts only until all nodes have theirs."""
    needed = view.parameters.get("nodeSelector") or (
        view.get(ROLE_BINDINGS, _key(shard)) and ALL_NODES not in view.listed(ROLE_BINDINGS, KEY)
    )
    return Outcome(objects=_binding(_key(shard), "User", _users(view.shard(shard, ROLE_BINDINGS, _key))) if needed else [])


def _key(shard: int) -> Key:
    return Key(NAMESPACE, f"{NAME}-{shard}")


def _users(nodes: Sequence[Object]) -> list[str]:
    return [NODE_USER + name_of(node) for node in nodes]


def _binding(key: Key, kind: str, names: Sequence[str]) -> list[tuple[Resource, Object]]:
    role = {"apiGroup": ROLES.group, "kind": "Role", "name": NAME}
    subjects = [{"apiGroup": ROLES.group, "kind": kind, "name": name} for name in names]
    return [(ROLE_BINDINGS, {"metadata": key._asdict(), "roleRef": role, "subjects": subjects})] if names else []
