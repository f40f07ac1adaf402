"""What exists in a project, in a form that is the same for each run that leads to the same end."""

import re
from typing import Any

from .catalog import is_given
from .cloud import Cloud
from .documents import Json

CHANGING = {
    "id",
    "creationTimestamp",
    "fingerprint",
    "labelFingerprint",
    "selfLink",
    "sourceDiskId",
    "sourceSnapshotId",
    "sourceImageId",
    "uniqueId",
}
ADDRESS = re.compile(r"\b198\.1[89]\.\d+\.\d+|\b\d{1,3}(?:\.\d{1,3}){3}\b(?!/)")
"""Any address, and in ranges those that the double gives"""


def describe(cloud: Cloud) -> dict[str, Json]:
    """Return {path: resource} without machines, operations and what each project has. Addresses count as "ADDRESS"."""
    paths = [f"{scope}/{collection}" for collection in sorted(cloud.api.kinds) for scope in cloud.store.scopes(collection)]
    found = [path for parent in paths for path in cloud.store.collection(parent) if not is_given(path)]
    iam = cloud.iam
    resources = {path: cloud.view(path) for path in found}
    resources |= {f"serviceAccounts/{email}": account for email, account in iam.accounts.items()}
    resources |= {name: role for name, role in iam.roles.items() if not role.get("deleted")}
    resources |= {f"policies/{name or 'project'}": policy for name, policy in iam.policies.items() if policy}
    resources |= {path: bucket["resource"] for path, bucket in cloud.buckets.items()}
    return {path: plain(resource, cloud.links.base) for path, resource in resources.items()}


def plain(value: Any, base: str) -> Any:
    """Return a value without what differs between runs."""
    if isinstance(value, dict):
        return {key: plain(item, base) for key, item in value.items() if key not in CHANGING and not key.endswith("Timestamp")}
    if isinstance(value, list):
        return [plain(item, base) for item in value]
    return ADDRESS.sub("ADDRESS", value.replace(base, "")) if isinstance(value, str) else value
