"""The objects of a grant: a ServiceAccount in a namespace that its holder can't write to, and a binding for each granted namespace.

Every grant has an account with a new name. So no earlier token gets its rights, and no binding that was left behind adds to them.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from moorings_core.client.resources import CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES, ROLE_BINDINGS
from moorings_core.kubernetes.api.access.service_account_tokens import account_user
from moorings_core.ports.objects import Object, Resource, annotation_of, labels_of, name_of

NAMESPACE = "moorings-access"
LABEL = "moorings.dev/access"
"""Marks all of these objects. On accounts and bindings, its value is the holder"""
ROLE = "moorings.dev/access-role"
NAMESPACES = "moorings.dev/access-namespaces"
EXPIRES = "moorings.dev/access-expires"
KEY = "moorings.dev/access-key"
"""The ID of the key that has signed the token"""
BINDING_PREFIX = "moorings:access:"
ALL_NAMESPACES = "*"


@dataclass(frozen=True, slots=True)
class Rights:
    """A ClusterRole in some namespaces, or in ALL_NAMESPACES."""

    role: str
    namespaces: tuple[str, ...]

    def __str__(self) -> str:
        scope = "all namespaces" if ALL_NAMESPACES in self.namespaces else ", ".join(self.namespaces)
        return f"{self.role} in {scope}"


@dataclass(frozen=True, slots=True)
class Grant:
    """What a holder was given. It has no expiry if its creation was interrupted."""

    holder: str
    user: str
    rights: Rights
    expires: str
    is_key_retired: bool = False

    @classmethod
    def of(cls, account: Object) -> Grant:
        """Return the grant that an account records."""
        rights = Rights(annotation_of(account, ROLE), tuple(annotation_of(account, NAMESPACES).split(",")))
        user, _ = account_user(NAMESPACE, name_of(account))
        return cls(labels_of(account)[LABEL], user, rights, annotation_of(account, EXPIRES))

    def state(self, now: datetime) -> str:
        """Return "valid", "expired", "unfinished", or "ended" by a new CA."""
        if self.is_key_retired:
            return "ended"
        try:
            expires = datetime.fromisoformat(self.expires)
        except ValueError:
            return "unfinished"
        return "valid" if now.timestamp() < expires.timestamp() else "expired"


def account_for(holder: str, rights: Rights) -> Object:
    """Return a new grant's ServiceAccount."""
    annotations = {ROLE: rights.role, NAMESPACES: ",".join(rights.namespaces)}
    metadata = {"generateName": f"{holder}-", "namespace": NAMESPACE, "labels": {LABEL: holder}, "annotations": annotations}
    return {"metadata": metadata, "automountServiceAccountToken": False}


def binding_for(holder: str, account: str, role: str, namespace: str) -> tuple[Resource, Object]:
    """Return the binding that gives an account a role in a namespace, or in ALL_NAMESPACES."""
    metadata = {"name": BINDING_PREFIX + account, "labels": {LABEL: holder}}
    body = {"roleRef": {"apiGroup": CLUSTER_ROLES.group, "kind": CLUSTER_ROLES.kind, "name": role}, "subjects": _subjects(account)}
    if namespace == ALL_NAMESPACES:
        return CLUSTER_ROLE_BINDINGS, {"metadata": metadata, **body}
    return ROLE_BINDINGS, {"metadata": {**metadata, "namespace": namespace}, **body}


def is_own_account(account: Object) -> bool:
    """Whether a labelled account was made for a grant."""
    return bool(annotation_of(account, ROLE))


def is_own_binding(binding: Object) -> bool:
    """Whether a labelled binding serves only the account that it is named after. A copy keeps the label, so that is no proof."""
    name = name_of(binding)
    return name.startswith(BINDING_PREFIX) and binding.get("subjects") == _subjects(name.removeprefix(BINDING_PREFIX))


def _subjects(account: str) -> list[Object]:
    return [{"kind": "ServiceAccount", "name": account, "namespace": NAMESPACE}]
