"""What creating a cluster needs beside Compute Engine: service accounts, custom roles, IAM policies and the enabling of APIs.

Sources: the discovery documents iam.v1, cloudresourcemanager.v1 and serviceusage.v1; "Create and manage custom roles" (a deleted
role keeps its ID for weeks), "Understanding allow policies" (etags, versions, deleted members) and "Access change propagation".
"""

import re
from collections.abc import Callable
from typing import NamedTuple

from .call import Call
from .cloud import Cloud, fingerprint
from .documents import Json
from .errors import GceError
from .identity import PREDEFINED, matches
from .operations import number

IAM = "iam.googleapis.com"
RESOURCE_MANAGER = "cloudresourcemanager.googleapis.com"
SERVICE_USAGE = "serviceusage.googleapis.com"
ACCOUNT_ID = re.compile(r"[a-z][-a-z0-9]{4,28}[a-z0-9]")
ROLE_ID = re.compile(r"[a-zA-Z0-9_.]{3,64}")
MOST_DESCRIPTION = 256
PAGE = 20
"""The default size of a page of service accounts"""
HIDDEN = "Permission 'iam.serviceAccounts.getIamPolicy' denied on resource (or it may not exist)."
"""IAM answers 403 for an account that it does not know, or not yet. Source: terraform-provider-google#15042 and #19624"""


def _refused(message: str) -> GceError:
    return GceError(400, "badRequest", message)


def page(call: Call, field: str, items: list[Json]) -> Json:
    """Return the part of a list that a call asks for."""
    start = int(call.parameters.get("pageToken") or 0)
    end = start + int(call.parameters.get("pageSize") or PAGE)
    return ({field: items[start:end]} if items else {}) | ({"nextPageToken": str(end)} if end < len(items) else {})


def _check_new(name: str, pattern: re.Pattern[str], resource: Json) -> None:
    if not pattern.fullmatch(name):
        raise _refused(f'The ID "{name}" does not match the pattern "{pattern.pattern}".')
    if len(resource.get("description", "").encode()) > MOST_DESCRIPTION:
        raise _refused(f"The description is longer than {MOST_DESCRIPTION} bytes.")


def add_account(cloud: Cloud, name: str, fields: Json) -> Json:
    """Create a service account. Raises GceError."""
    _check_new(name, ACCOUNT_ID, fields)
    email = f"{name}@{cloud.project}.iam.gserviceaccount.com"
    if email in cloud.iam.accounts:
        raise GceError(409, "alreadyExists", f"Service account {name} already exists within project projects/{cloud.project}.")
    given = {"name": f"projects/{cloud.project}/serviceAccounts/{email}", "projectId": cloud.project, "uniqueId": number(), "email": email}
    cloud.iam.accounts[email] = fields | given
    return cloud.iam.accounts[email]


def _create_account(cloud: Cloud, call: Call) -> Json:
    account = add_account(cloud, call.body.get("accountId", ""), call.body.get("serviceAccount", {}))
    cloud.faults.created(account["email"])
    return account


def _list_accounts(cloud: Cloud, call: Call) -> Json:
    return page(call, "accounts", [account for email, account in cloud.iam.accounts.items() if not cloud.faults.is_unknown_yet(email)])


def _account(cloud: Cloud, call: Call) -> Json:
    if call.path not in cloud.iam.accounts:
        raise GceError(404, "notFound", f"Service account {call.path} does not exist.")
    return cloud.iam.accounts[call.path]


def _delete_account(cloud: Cloud, call: Call) -> Json:
    """Its bindings stay behind, marked as those of a deleted member."""
    member = f"serviceAccount:{call.path}"
    tombstone = f"deleted:{member}?uid={_account(cloud, call)['uniqueId']}"
    del cloud.iam.accounts[call.path]
    cloud.iam.policies.pop(call.path, None)
    for binding in cloud.iam.policies.get("", {}).get("bindings", ()):
        binding["members"] = [tombstone if other == member else other for other in binding["members"]]
    return {}


def _create_role(cloud: Cloud, call: Call) -> Json:
    role_id = call.body.get("roleId", "")
    name = f"projects/{cloud.project}/roles/{role_id}"
    _check_new(role_id, ROLE_ID, call.body.get("role", {}))
    if cloud.iam.roles.get(name, {}).get("deleted"):
        raise GceError(400, "failedPrecondition", f"You can't create a role_id ({role_id}) which has been marked for deletion.")
    if name in cloud.iam.roles:
        raise GceError(409, "alreadyExists", f"A role named {role_id} in projects/{cloud.project} already exists.")
    return _put_role(cloud, call.body.get("role", {}) | {"name": name})


def _put_role(cloud: Cloud, role: Json) -> Json:
    for permission in role.get("includedPermissions", ()):
        if not re.fullmatch(r"\w+\.\w+\.\w+", permission):
            raise _refused(f"Permission {permission} is not valid.")
    cloud.iam.roles[role["name"]] = role
    return role


def _role(cloud: Cloud, call: Call) -> Json:
    role = cloud.iam.roles.get(f"projects/{cloud.project}/roles/{call.path}")
    if role is None:
        raise GceError(404, "notFound", f"The role named projects/{cloud.project}/roles/{call.path} was not found.")
    if role.get("deleted") and call.writes:
        raise GceError(400, "failedPrecondition", f"The role {role['name']} is already deleted.")
    return role


def _list_roles(cloud: Cloud, call: Call) -> Json:
    roles = [role for role in cloud.iam.roles.values() if not role.get("deleted") or call.parameters.get("showDeleted") == "true"]
    hidden = "" if call.parameters.get("view") == "FULL" else "includedPermissions"
    return page(call, "roles", [{key: value for key, value in role.items() if key != hidden} for role in roles])


def _policy(cloud: Cloud, call: Call) -> Json:
    if call.path:
        _check_known(cloud, call.path, GceError(403, "forbidden", HIDDEN))
    policy = cloud.iam.policies.get(call.path, {})
    return {"version": 1} | policy | {"etag": fingerprint(policy)}


def _check_known(cloud: Cloud, email: str, error: GceError) -> None:
    if email not in cloud.iam.accounts or cloud.faults.is_unknown_yet(email):
        raise error


def _get_policy(cloud: Cloud, call: Call) -> Json:
    """Clients that don't ask for version 3 get bindings without their conditions, under other role names."""
    policy = _policy(cloud, call)
    version = call.body.get("options", {}).get("requestedPolicyVersion") or call.parameters.get("options.requestedPolicyVersion", 1)
    if int(version) == 3 or "bindings" not in policy:
        return policy
    bindings = [
        {"role": f"{binding['role']}_withcond_1", "members": binding["members"]} if "condition" in binding else binding
        for binding in policy["bindings"]
    ]
    return policy | {"version": 1, "bindings": bindings}


def _set_policy(cloud: Cloud, call: Call) -> Json:
    before = _policy(cloud, call)
    policy = call.body.get("policy", {})
    if policy.get("etag", before["etag"]) != before["etag"]:
        raise GceError(409, "aborted", "There were concurrent policy changes. Please retry the whole read-modify-write.")
    bindings = [binding for binding in policy.get("bindings", ()) if binding.get("members")]
    for binding in bindings:
        if binding not in before.get("bindings", ()):
            check_binding(cloud, binding)
        if "condition" in binding and policy.get("version") != 3:
            raise _refused("A policy with conditions must have version 3.")
    cloud.iam.policies[call.path] = {"bindings": bindings, "version": policy.get("version", 1)} if bindings else {}
    return _policy(cloud, call)


def check_binding(cloud: Cloud, binding: Json) -> None:
    """Raise GceError for a role or a service account that is not known."""
    role = cloud.iam.roles.get(binding["role"], {"deleted": binding["role"] not in PREDEFINED})
    if role.get("deleted"):
        raise _refused(f"Role ({binding['role']}) does not exist in the resource's hierarchy.")
    for member in binding["members"]:
        if member.startswith("serviceAccount:"):
            email = member.removeprefix("serviceAccount:")
            _check_known(cloud, email, _refused(f"Service account {email} does not exist."))


def _test_permissions(cloud: Cloud, call: Call) -> Json:
    allowed = [name for name in call.body.get("permissions", ()) if cloud.iam.allows(call.member, name)]
    granted = [name for name in allowed if not matches(name, cloud.faults.denied)]
    return {"permissions": granted} if granted else {}


def _service(cloud: Cloud, call: Call) -> Json:
    return {"name": f"projects/1/services/{call.path}", "state": "DISABLED" if call.path in cloud.disabled else "ENABLED"}


def _enable(cloud: Cloud, call: Call) -> Json:
    if call.path in cloud.disabled:
        cloud.disabled.discard(call.path)
        cloud.faults.created(call.path)
    return {"name": f"operations/acf.{cloud.project}"}


class Route(NamedTuple):
    """A method: id as in its discovery document; pattern: of the path after "/v1/", with the groups project and name."""

    api: str
    id: str
    http_method: str
    pattern: str
    permission: str
    act: Callable[[Cloud, Call], Json]


PROJECT = r"projects/(?P<project>[^/:]+)"
ACCOUNT = rf"{PROJECT}/serviceAccounts/(?P<name>[^/:]+)"
ROLE = rf"{PROJECT}/roles/(?P<name>[^/:]+)"
SERVICE = rf"{PROJECT}/services/(?P<name>[^/:]+)"
ROUTES = (
    Route(IAM, "projects.serviceAccounts.create", "POST", f"{PROJECT}/serviceAccounts", "iam.serviceAccounts.create", _create_account),
    Route(IAM, "projects.serviceAccounts.list", "GET", f"{PROJECT}/serviceAccounts", "iam.serviceAccounts.list", _list_accounts),
    Route(IAM, "projects.serviceAccounts.get", "GET", ACCOUNT, "iam.serviceAccounts.get", _account),
    Route(IAM, "projects.serviceAccounts.delete", "DELETE", ACCOUNT, "iam.serviceAccounts.delete", _delete_account),
    Route(IAM, "projects.serviceAccounts.getIamPolicy", "POST", f"{ACCOUNT}:getIamPolicy", "iam.serviceAccounts.getIamPolicy", _get_policy),
    Route(IAM, "projects.serviceAccounts.setIamPolicy", "POST", f"{ACCOUNT}:setIamPolicy", "iam.serviceAccounts.setIamPolicy", _set_policy),
    Route(IAM, "projects.roles.create", "POST", f"{PROJECT}/roles", "iam.roles.create", _create_role),
    Route(IAM, "projects.roles.list", "GET", f"{PROJECT}/roles", "iam.roles.list", _list_roles),
    Route(IAM, "projects.roles.get", "GET", ROLE, "iam.roles.get", _role),
    Route(IAM, "projects.roles.patch", "PATCH", ROLE, "iam.roles.update",
          lambda cloud, call: _put_role(cloud, _role(cloud, call) | call.body)),
    Route(IAM, "projects.roles.delete", "DELETE", ROLE, "iam.roles.delete",
          lambda cloud, call: _put_role(cloud, _role(cloud, call) | {"deleted": True})),
    Route(RESOURCE_MANAGER, "projects.getIamPolicy", "POST", f"{PROJECT}:getIamPolicy", "resourcemanager.projects.getIamPolicy",
          _get_policy),
    Route(RESOURCE_MANAGER, "projects.setIamPolicy", "POST", f"{PROJECT}:setIamPolicy", "resourcemanager.projects.setIamPolicy",
          _set_policy),
    Route(RESOURCE_MANAGER, "projects.testIamPermissions", "POST", f"{PROJECT}:testIamPermissions", "", _test_permissions),
    Route(SERVICE_USAGE, "services.get", "GET", SERVICE, "serviceusage.services.get", _service),
    Route(SERVICE_USAGE, "services.enable", "POST", f"{SERVICE}:enable", "serviceusage.services.enable", _enable),
    Route(SERVICE_USAGE, "operations.get", "GET", r"operations/acf\.(?P<project>[^/]+)", "serviceusage.operations.get",
          lambda cloud, call: {"name": f"operations/acf.{cloud.project}", "done": True}),
)  # fmt: skip
