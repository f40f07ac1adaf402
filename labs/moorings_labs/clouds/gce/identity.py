"""Who calls, and what a project's IAM policy allows them.

Sources: "IAM overview" (a member has the permissions of all roles that are bound to it on the resource or above) and "Service
accounts" of Compute Engine (an instance's token is limited by its access scopes, too).
"""

from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from typing import NamedTuple

from moorings_cloud.gce.permissions import permissions

from .documents import Json

CLOUD_PLATFORM = "https://www.googleapis.com/auth/cloud-platform"
ACT_AS = "iam.serviceAccounts.actAs"
PREDEFINED = {
    "roles/iam.serviceAccountUser": [ACT_AS, "iam.serviceAccounts.get", "iam.serviceAccounts.list"],
    "roles/storage.objectUser": [f"storage.objects.{verb}" for verb in ("create", "delete", "get", "list")],
}


class Caller(NamedTuple):
    """member: as policies name it, e.g. "user:name@example.com"; scopes: those of its token."""

    member: str
    scopes: tuple[str, ...] = (CLOUD_PLATFORM,)


OWNER = Caller("user:owner@example.com")
CREATOR = Caller("user:creator@example.com")
"""Has what `moorings cloud permissions gce --role creator` prints, and nothing else"""
SERVER = Caller("serviceAccount:server@elsewhere.iam.gserviceaccount.com")
"""Has what `moorings cloud permissions gce --role server` prints, and nothing else"""


def documented_grants() -> dict[str, list[str]]:
    """Return the permissions of the three callers above."""
    return {OWNER.member: ["*"], CREATOR.member: permissions("creator"), SERVER.member: permissions("server")}


@dataclass
class Iam:
    """One project's IAM. grants: permissions by member that come from above the project, so no policy here shows them.

    accounts: by email address; roles: by name, deleted ones included; policies: by service account or bucket, "" for the project's.
    """

    grants: dict[str, list[str]] = field(default_factory=documented_grants)
    accounts: dict[str, Json] = field(default_factory=dict)
    roles: dict[str, Json] = field(default_factory=dict)
    policies: dict[str, Json] = field(default_factory=dict)

    def allows(self, member: str, permission: str, account: str = "") -> bool:
        """Whether a member has a permission in the project, or on one of its service accounts."""
        granted = self.grants.get(member, ())
        if permission in granted or "*" in granted:
            return True
        bindings = [binding for resource in {"", account} for binding in self.policies.get(resource, {}).get("bindings", ())]
        roles = [binding["role"] for binding in bindings if member in binding["members"] and "condition" not in binding]
        return any(permission in self._permissions_of(role) for role in roles)

    def _permissions_of(self, name: str) -> list[str]:
        role = self.roles.get(name, {})
        return [] if role.get("deleted") else role.get("includedPermissions") or PREDEFINED.get(name, [])


def matches(permission: str, patterns: set[str]) -> bool:
    """Whether a permission is among some that may have wildcards."""
    return any(fnmatchcase(permission, pattern) for pattern in patterns)
