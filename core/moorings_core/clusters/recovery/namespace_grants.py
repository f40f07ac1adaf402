"""The rights of a namespace's service accounts, when the namespace is restored by itself.

Source: Kubernetes' "Using RBAC Authorization", "Referring to subjects": an account is also a user, and a member of its namespace's group.
"""

from moorings_core.client.lookup import find
from moorings_core.client.resources import CLUSTER_ROLE_BINDINGS, ROLE_BINDINGS
from moorings_core.ports.client import Client
from moorings_core.ports.losses import Loss, LossKind, ObjectName
from moorings_core.ports.objects import Object, Resource, key_of

from .archive import Archive

GROUP = "system:serviceaccounts:"
USER = "system:serviceaccount:"


def moved_subject(subject: Object, namespace: str, target: str) -> Object | None:
    """Return a subject as it is called in the target, or None if it is not of the namespace."""
    kind, name = subject.get("kind"), subject.get("name", "")
    if kind == "ServiceAccount" and subject.get("namespace") == namespace:
        return subject | {"namespace": target}
    if kind == "Group" and name == GROUP + namespace:
        return subject | {"name": GROUP + target}
    if kind == "User" and name.startswith(f"{USER}{namespace}:"):
        return subject | {"name": USER + target + name.removeprefix(USER + namespace)}
    return None


async def outside_losses(client: Client, archive: Archive, namespace: str, target: str) -> list[Loss]:
    """Name the bindings outside the namespace that gave its accounts rights, and give the target's none now. Raises ApiError."""
    missing = []
    for resource in (CLUSTER_ROLE_BINDINGS, ROLE_BINDINGS):
        for binding in archive.all(resource):
            moved = [moved_subject(subject, namespace, target) for subject in binding.get("subjects") or ()]
            wanted = list(filter(None, moved))
            if wanted and key_of(binding).namespace != namespace and not await _names_all(client, resource, binding, wanted):
                missing.append(ObjectName.of(resource.kind, binding, resource.kind))
    advice = f"they are outside the namespace, so bind the accounts of {target} yourself if they need those rights"
    return [Loss(LossKind.FUNCTION, "its service accounts' rights from", missing, advice)] if missing else []


async def _names_all(client: Client, resource: Resource, binding: Object, subjects: list[Object]) -> bool:
    key = key_of(binding)
    present = await find(client, resource, key.name, key.namespace)
    if present is None:
        return False
    return all(subject in (present.get("subjects") or ()) for subject in subjects)
