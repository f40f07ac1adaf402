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
    "roles/storage.admin": ["storage.*"],
}
LEGACY_ROLES = {
    "roles/storage.legacyBucketOwner": ["storage.buckets.*", "storage.objects.create", "storage.objects.delete", "storage.objects.list"],
    "roles/storage.legacyObjectOwner": ["storage.objects.get"],
}
OF_BASIC_ROLES = ("storage.buckets.create", "storage.buckets.delete", "storage.buckets.list")
"""All that owners and editors may do in Cloud Storage, unless a bucket's policy names them. Source: "IAM roles for Cloud Storage\""""
ONLY_OF_OWNERS = {"*.setIamPolicy", "iam.roles.create", "resourcemanager.projects.delete"}


class Caller(NamedTuple):
    """member: as policies name it, e.g. "user:name@example.com"; scopes: those of its token."""

    member: str
    scopes: tuple[str, ...] = (CLOUD_PLATFORM,)


OWNER = Caller("user:owner@example.com")
EDITOR = Caller("user:editor@example.com")
BASIC_ROLES = {OWNER.member: "projectOwner:", EDITOR.member: "projectEditor:"}
"""How a bucket's policy names the holders of each basic role"""
CREATOR = Caller("user:creator@example.com")
"""Has what `moorings cloud permissions gce --role creator` prints, and nothing else"""
SERVER = Caller("serviceAccount:server@elsewhere.iam.gserviceaccount.com")
"""Has what `moorings cloud permissions gce --role server` prints, and nothing else"""


def documented_grants() -> dict[str, list[str]]:
    """Return the permissions of the callers above."""
    return {OWNER.member: ["*"], EDITOR.member: ["*"], CREATOR.member: permissions("creator"), SERVER.member: permissions("server")}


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
        if permission in granted or ("*" in granted and _is_in_basic_role(member, permission)):
            return True
        bindings = [binding for resource in {"", account} for binding in self.policies.get(resource, {}).get("bindings", ())]
        roles = [binding["role"] for binding in bindings if _is_among(member, binding["members"]) and "condition" not in binding]
        return any(matches(permission, set(self._permissions_of(role))) for role in roles)

    def _permissions_of(self, name: str) -> list[str]:
        role = self.roles.get(name, {})
        return [] if role.get("deleted") else role.get("includedPermissions") or (PREDEFINED | LEGACY_ROLES).get(name, [])


def _is_in_basic_role(member: str, permission: str) -> bool:
    if member in BASIC_ROLES and permission.startswith("storage."):
        return permission in OF_BASIC_ROLES
    return member != EDITOR.member or not matches(permission, ONLY_OF_OWNERS)


def _is_among(member: str, members: list[str]) -> bool:
    return member in members or (member in BASIC_ROLES and any(other.startswith(BASIC_ROLES[member]) for other in members))


def matches(permission: str, patterns: set[str]) -> bool:
    """Whether a permission is among some that may have wildcards."""
    return any(fnmatchcase(permission, pattern) for pattern in patterns)
