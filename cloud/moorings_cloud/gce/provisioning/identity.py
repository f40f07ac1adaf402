"""The servers' service account, its custom role and the bindings between them, as resource types of the engine.

Sources: the discovery documents iam.v1 and cloudresourcemanager.v1; "Create and manage custom roles" and "Understanding allow policies".
IAM is eventually consistent: for a while a new account is missing from lists, and calls about it get 403 or 404.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from moorings_cloud.engine.errors import AccessDenied, CloudError, InvalidConfiguration, ResourceExists, ResourceInUse, ResourceNotFound
from moorings_cloud.engine.model import Observed, Reference, Resource
from moorings_cloud.engine.provider import ResourceType
from moorings_cloud.gce.api import Api
from moorings_cloud.gce.paths import Json, Mark, last, mark_of
from moorings_cloud.gce.permissions import permissions

from .blueprint import Blueprint
from .project import IAM, RESOURCE_MANAGER

STACK = "identity"
IN_PROJECT = "project"
ON_ITSELF = "service account"
ACCOUNT_USER = "roles/iam.serviceAccountUser"
"""Attaching a disk to a machine that runs as a service account needs this role on that account: servers may be nodes"""
MOST_ROLE_IDS = 50


def identity_resources(blueprint: Blueprint) -> list[Resource]:
    """Return the resources. Nodes have no service account."""
    account = Resource("service account", blueprint.account_id, STACK, {})
    role = Resource("role", blueprint.account_id.replace("-", "_"), STACK, {"permissions": permissions("server")})
    member = Reference(*account.key, "member")
    return [
        account,
        role,
        Resource("role binding", IN_PROJECT, STACK, {"member": member, "role": Reference(*role.key)}),
        Resource("role binding", ON_ITSELF, STACK, {"member": member, "role": ACCOUNT_USER}),
    ]


def list_iam(api: Api, collection: str) -> list[Json]:
    """Return the project's "serviceAccounts" or "roles", without deleted ones."""
    field, query = ("roles", {"view": "FULL"}) if collection == "roles" else ("accounts", {})
    items: list[Json] = []
    while True:
        page = api.rest(IAM, "GET", f"projects/{api.project}/{collection}", {"pageSize": "100", **query})
        items += page.get(field, ())
        if not page.get("nextPageToken"):
            return items
        query["pageToken"] = page["nextPageToken"]


class _Type(ResourceType):
    """What the three types have in common. Their names contain a hash of the cluster's UID, so they are unique to it."""

    def __init__(self, api: Api, blueprint: Blueprint) -> None:
        self._api = api
        self._blueprint = blueprint
        self._mark = Mark(blueprint.owner, STACK)
        self._project = f"projects/{api.project}"


class ServiceAccounts(_Type):
    """Spec: nothing. Outputs: id, the email address; member, as policies name it."""

    def list(self) -> Sequence[Observed]:
        """Return that of this cluster."""
        return [self._observed(account) for account in list_iam(self._api, "serviceAccounts") if mark_of(account) == self._mark]

    def create(self, resource: Resource, token: str) -> Observed:
        """Create the account. It has no keys: machines get its tokens from the metadata server."""
        fields = {"displayName": f"moorings servers of {self._blueprint.config.name}", "description": self._mark.description}
        body = {"accountId": resource.name, "serviceAccount": fields}
        try:
            return self._observed(self._api.rest(IAM, "POST", f"{self._project}/serviceAccounts", body=body))
        except ResourceExists:
            return self._observed({"email": self._blueprint.account_email})

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Return the account, which has no managed fields."""
        return observed

    def delete(self, observed: Observed, token: str) -> None:
        """Delete the account."""
        self._api.rest(IAM, "DELETE", f"{self._project}/serviceAccounts/{observed.outputs['id']}")

    def _observed(self, account: Json) -> Observed:
        email = account["email"]
        return Observed("service account", email.partition("@")[0], STACK, {}, {"id": email, "member": f"serviceAccount:{email}"})


class Roles(_Type):
    """Spec: permissions, sorted. A deleted role blocks its ID for weeks, so the ID is the name and the first number that is free."""

    mutable = frozenset({"permissions"})

    def list(self) -> Sequence[Observed]:
        """Return that of this cluster."""
        return [self._observed(role) for role in list_iam(self._api, "roles") if mark_of(role) == self._mark]

    def create(self, resource: Resource, token: str) -> Observed:
        """Create the role."""
        title = f"moorings servers of {self._blueprint.config.name}"
        role = {"title": title, "description": self._mark.description, "stage": "GA", "includedPermissions": resource.spec["permissions"]}
        for number in range(1, MOST_ROLE_IDS + 1):
            role_id = f"{resource.name}_{number}"
            try:
                return self._observed(self._api.rest(IAM, "POST", f"{self._project}/roles", body={"roleId": role_id, "role": role}))
            except ResourceExists:
                existing = self._api.rest(IAM, "GET", f"{self._project}/roles/{role_id}")
                if not existing.get("deleted") and mark_of(existing) == self._mark:
                    return self._observed(existing)
            except InvalidConfiguration as error:
                if "marked for deletion" not in str(error):
                    raise
        raise CloudError(f"the roles {resource.name}_1 to {resource.name}_{MOST_ROLE_IDS} were all deleted recently")

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Set the permissions, which may be others in a new release."""
        body = {"includedPermissions": resource.spec["permissions"]}
        return self._observed(self._api.rest(IAM, "PATCH", observed.outputs["id"], {"updateMask": "includedPermissions"}, body))

    def delete(self, observed: Observed, token: str) -> None:
        """Delete the role. A second deletion is refused, as after a lost answer."""
        try:
            self._api.rest(IAM, "DELETE", observed.outputs["id"])
        except InvalidConfiguration:
            if not self._api.rest(IAM, "GET", observed.outputs["id"]).get("deleted"):
                raise

    def _observed(self, role: Json) -> Observed:
        spec = {"permissions": sorted(role.get("includedPermissions", ()))}
        return Observed("role", last(role["name"]).rpartition("_")[0], STACK, spec, {"id": role["name"]})


class Bindings(_Type):
    """The account's role in the project, and on itself. Spec: member, role. All other bindings of the policies stay as they are."""

    def list(self) -> Sequence[Observed]:
        """Return the bindings that this type has made, also those that a deletion of the account has left."""
        role_prefix = f"{self._project}/roles/{self._blueprint.account_id.replace('-', '_')}_"
        return [
            Observed("role binding", name, STACK, {"member": member, "role": binding["role"]}, {"id": name})
            for name, prefix in ((IN_PROJECT, role_prefix), (ON_ITSELF, ACCOUNT_USER))
            for binding in self._bindings(name)
            for member in binding["members"]
            if binding["role"].startswith(prefix) and self._is_ours(member)
        ]

    def create(self, resource: Resource, token: str) -> Observed:
        """Add the member to the role's binding."""

        def add(bindings: Sequence[Json]) -> Sequence[Json]:
            role, member = resource.spec["role"], resource.spec["member"]
            same: Json = next((binding for binding in bindings if binding["role"] == role and "condition" not in binding), {"members": []})
            return [
                *(binding for binding in bindings if binding is not same),
                {"role": role, "members": sorted({*same["members"], member})},
            ]

        self._change(resource.name, add)
        return Observed("role binding", resource.name, STACK, resource.spec, {"id": resource.name})

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Never called: a binding that differs is replaced."""
        return observed

    def delete(self, observed: Observed, token: str) -> None:
        """Take the account out of the role's bindings."""

        def remove(bindings: Sequence[Json]) -> Sequence[Json]:
            kept = [
                binding | {"members": [member for member in binding["members"] if not self._is_ours(member)]}
                if binding["role"] == observed.spec["role"]
                else binding
                for binding in bindings
            ]
            return [binding for binding in kept if binding["members"]]

        self._change(observed.name, remove)

    def _is_ours(self, member: str) -> bool:
        return member.removeprefix("deleted:").partition("?")[0] == f"serviceAccount:{self._blueprint.account_email}"

    def _target(self, name: str) -> tuple[str, str]:
        if name == IN_PROJECT:
            return RESOURCE_MANAGER, self._project
        return IAM, f"{self._project}/serviceAccounts/{self._blueprint.account_email}"

    def _bindings(self, name: str) -> Sequence[Json]:
        try:
            return list(self._read(name).get("bindings", ()))
        except (AccessDenied, ResourceNotFound):
            if name == IN_PROJECT:
                raise
            return ()  # there is no such account. A permission that is really missing is reported by `create`

    def _read(self, name: str) -> Json:
        """Return a policy in version 3: writing back an older one would drop the conditions of other bindings."""
        api, path = self._target(name)
        if name == IN_PROJECT:
            return self._api.rest(api, "POST", f"{path}:getIamPolicy", body={"options": {"requestedPolicyVersion": 3}})
        return self._api.rest(api, "POST", f"{path}:getIamPolicy", {"options.requestedPolicyVersion": "3"})

    def _change(self, name: str, edit: Callable[[Sequence[Json]], Sequence[Json]]) -> None:
        """Write a policy back with its etag. Raises errors that pass as those that the engine tries again."""
        api, path = self._target(name)
        try:
            policy = self._read(name)
            changed = {"version": 3, "etag": policy["etag"], "bindings": edit(policy.get("bindings", ()))}
            self._api.rest(api, "POST", f"{path}:setIamPolicy", body={"policy": changed})
        except AccessDenied as error:
            if name == IN_PROJECT:
                raise
            raise ResourceInUse(str(error)) from error  # IAM answers so for a new account, too
        except ResourceExists as error:  # 409: the policy was changed concurrently
            raise ResourceInUse(str(error)) from error
        except InvalidConfiguration as error:
            if "does not exist" in str(error):  # a new account or role
                raise ResourceInUse(str(error)) from error
            raise
