"""The bucket for the store's backups, in Cloud Storage. See `ports.buckets`.

Sources: the discovery document storage.v1; "IAM roles for Cloud Storage". A new bucket's policy lets all viewers and editors of the
project read its objects. Owners, too, have their access from that policy alone, so their bindings stay. A creator who is only
an editor would lock themselves out, and a token does not tell its user's address, so in that case the editors keep their access.
"""

from collections.abc import Callable, Mapping, Sequence

from moorings_cloud.bucket_names import BucketNames, refusals
from moorings_cloud.engine.errors import AccessDenied, ForeignResource, InvalidConfiguration, ResourceExists
from moorings_cloud.gce.api_errors import Outdated
from moorings_cloud.gce.paths import Json
from moorings_cloud.gce.storage_api import OBJECTS_SCOPE, POLICIES_SCOPE, StorageApi, object_path, objects_path
from moorings_core.base.terminal.progress import say

from .blueprint import Blueprint
from .project import PROPAGATION_SECONDS, RESOURCE_MANAGER, SCOPES, ProjectApi, poll

SERVER_ROLE = "roles/storage.objectUser"
EDITORS = "projectEditor:"
EDITORS_ROLE = "roles/storage.admin"
"""No new bucket has it, so it marks the editors' access as wanted when an owner corrects the policy later"""
UNWANTED_MEMBERS = ("projectViewer:", "deleted:")
OF_OWNERS = frozenset(("resourcemanager.projects.delete", "resourcemanager.projects.setIamPolicy"))
OF_READERS = frozenset(("storage.buckets.getIamPolicy", "storage.objects.get", "storage.objects.list"))
"""The basic roles have none of these on the project"""
PRIVATE = {"uniformBucketLevelAccess": {"enabled": True}, "publicAccessPrevention": "enforced"}


class GceBuckets:
    """instances: reads those of the cluster."""

    def __init__(self, project: ProjectApi, blueprint: Blueprint, instances: Callable[[], Sequence[Json]]) -> None:
        self._project = project
        self._blueprint = blueprint
        self._instances = instances
        self._api = StorageApi(blueprint.settings, POLICIES_SCOPE)
        self._names = BucketNames("gs", blueprint.config.name, blueprint.settings.region)
        self._name = self._names.name(blueprint.uid)
        self.url = self._names.url(blueprint.uid)

    @refusals("gce")
    def listed(self) -> Mapping[str, str]:
        """Return the project's, by UID."""
        buckets = self._api.items("b", project=self._api.project, prefix=self._names.prefix)
        return self._names.urls_among(bucket["name"] for bucket in buckets)

    @refusals("gce")
    def ensure(self) -> None:
        """Create it, and correct its policy."""
        self._require_scopes()
        if self._blueprint.uid not in self.listed():
            self._create()
        poll(self._try_policy, PROPAGATION_SECONDS, "Cloud Storage knows the servers' account")

    @refusals("gce")
    def delete(self) -> None:
        """Delete it with all versions of its objects."""
        if self._blueprint.uid in self.listed():
            for item in list(self._api.items(objects_path(self._name), versions="true")):
                self._api.delete(object_path(self._name, item["name"]), generation=item["generation"])
            self._api.delete(f"b/{self._name}")

    def _require_scopes(self) -> None:
        for instance in self._instances():
            for account in instance.get("serviceAccounts", ()):
                if {OBJECTS_SCOPE, POLICIES_SCOPE, *SCOPES}.isdisjoint(account.get("scopes", ())):
                    advice = "first replace the servers, by applying a file that renames their pool and does not set backupBucket"
                    raise InvalidConfiguration(f"{instance['name']} lacks the access scope storage-rw: {advice}")

    def _create(self) -> None:
        blueprint = self._blueprint
        labels = {"moorings_infrastructure": blueprint.config.name, "moorings_infrastructure_uid": blueprint.uid}
        body = {"name": self._name, "location": blueprint.settings.region, "labels": labels, "iamConfiguration": PRIVATE}
        try:
            self._api.call("POST", "b", body, project=self._api.project)
        except ResourceExists:
            if blueprint.uid not in self.listed():
                raise ForeignResource(f"{self.url} belongs to another project") from None

    def _try_policy(self) -> bool | None:
        path = f"b/{self._name}/iam"
        policy = self._api.call("GET", path, optionsRequestedPolicyVersion="3")
        bindings = private_bindings(policy.get("bindings", ()), f"serviceAccount:{self._blueprint.account_email}")
        needs_editors = _has_editors(policy.get("bindings", ())) and not _has_editors(bindings) and not self._has_other_access()
        if needs_editors:
            bindings.append({"role": EDITORS_ROLE, "members": [EDITORS + self._api.project]})
        try:
            if bindings != policy.get("bindings"):
                self._api.call("PUT", path, {"version": 3, "etag": policy["etag"], "bindings": bindings})
        except Outdated:
            return None
        except InvalidConfiguration as error:
            if "does not exist" not in str(error) or self._blueprint.service_account:
                raise
            return None
        if needs_editors:
            say(f"warning: the project's editors can read {self.url}, because you may have no other access to it")
        return True

    def _has_other_access(self) -> bool:
        """Whether the caller is known to read the bucket as an owner, or by a role on the project."""
        path = f"projects/{self._project.project}:testIamPermissions"
        try:
            if self._project.disabled([RESOURCE_MANAGER]):
                return False
            answer = self._project.rest(RESOURCE_MANAGER, "POST", path, body={"permissions": sorted(OF_OWNERS | OF_READERS)})
        except AccessDenied:
            return False
        granted = set(answer.get("permissions", ()))
        return granted >= OF_OWNERS or granted >= OF_READERS


def _has_editors(bindings: Sequence[Json]) -> bool:
    return any(member.startswith(EDITORS) for binding in bindings for member in binding["members"])


def private_bindings(bindings: Sequence[Json], server: str) -> list[Json]:
    """Return a policy's bindings with the servers, and without the default access of the project's viewers and editors. Pure."""
    kept = []
    for binding in bindings:
        unwanted = UNWANTED_MEMBERS if binding["role"] == EDITORS_ROLE else (*UNWANTED_MEMBERS, EDITORS)
        if members := [member for member in binding["members"] if not member.startswith(unwanted)]:
            kept.append(binding | {"members": members})
    if not any(binding["role"] == SERVER_ROLE and server in binding["members"] for binding in kept):
        kept.append({"role": SERVER_ROLE, "members": [server]})
    return kept
