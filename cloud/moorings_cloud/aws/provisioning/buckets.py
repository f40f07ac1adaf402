"""The bucket for the store's backups, in S3. See `ports.buckets`.

Source: botocore's model of S3. A new bucket blocks public access and has no ACLs; ListBuckets has only the account's own; us-east-1 is no
LocationConstraint. The bucket's policy admits the servers, so their role needs no rights that would reach other clusters' backups.
"""

import json
from collections.abc import Mapping
from contextlib import suppress

from moorings_cloud.aws.client import Api
from moorings_cloud.bucket_names import BucketNames, refusals
from moorings_cloud.engine.errors import CloudError, ForeignResource, InvalidConfiguration, ResourceNotFound

from .calls import has_code, is_unknown_yet, patiently
from .identity import identity_name, read
from .ownership import Mark

SERVER_ACTIONS = ("s3:DeleteObject", "s3:GetObject", "s3:ListBucket", "s3:PutObject")


class AwsBuckets:
    """instance_profile: the user's own for servers, or ""."""

    def __init__(self, api: Api, mark: Mark, instance_profile: str) -> None:
        self._api = api
        self._mark = mark
        self._profile = instance_profile
        self._names = BucketNames("s3", mark.name, api.resolved_region)
        self._name = self._names.name(mark.uid)
        self.url = self._names.url(mark.uid)

    @refusals("aws")
    def listed(self) -> Mapping[str, str]:
        """Return the account's, by UID."""
        buckets = self._api.items("s3", "list_buckets", "Buckets", Prefix=self._names.prefix)
        return self._names.urls_among(bucket["Name"] for bucket in buckets)

    @refusals("aws")
    def ensure(self) -> None:
        """Create it, and set its policy. A role that was created again is another principal, even under the same name."""
        policy = _policy(self._name, self._server_role())
        if self._mark.uid not in self.listed():
            self._create()
        patiently(
            lambda: self._api.call("s3", "put_bucket_policy", Bucket=self._name, Policy=policy),
            lambda error: is_unknown_yet(error) or "Invalid principal" in str(error),
        )

    @refusals("aws")
    def delete(self) -> None:
        """Delete it with its objects. Versions need further permissions, so they are looked for only if something is left."""
        if self._mark.uid not in self.listed():
            return
        with suppress(ResourceNotFound):
            while objects := self._api.call("s3", "list_objects_v2", Bucket=self._name).get("Contents"):
                for item in objects:
                    self._api.call("s3", "delete_object", Bucket=self._name, Key=item["Key"])
            try:
                self._api.call("s3", "delete_bucket", Bucket=self._name)
            except CloudError as error:
                if not has_code(error, "BucketNotEmpty"):
                    raise
                self._delete_versions()
                self._api.call("s3", "delete_bucket", Bucket=self._name)

    def _delete_versions(self) -> None:
        while True:
            page = self._api.call("s3", "list_object_versions", Bucket=self._name)
            versions = [*page.get("Versions", ()), *page.get("DeleteMarkers", ())]
            if not versions:
                return
            for version in versions:
                self._api.call("s3", "delete_object", Bucket=self._name, Key=version["Key"], VersionId=version["VersionId"])

    def _create(self) -> None:
        region = self._names.region
        location = {} if region == "us-east-1" else {"LocationConstraint": region}
        configuration = {**location, "Tags": self._mark.tags(self._name)}
        try:
            self._api.call("s3", "create_bucket", Bucket=self._name, CreateBucketConfiguration=configuration)
        except CloudError as error:
            if has_code(error, "BucketAlreadyExists"):
                raise ForeignResource(f"{self.url} belongs to another account") from None
            if not has_code(error, "BucketAlreadyOwnedByYou"):
                raise

    def _server_role(self) -> str:
        if not self._profile:
            name = identity_name(self._mark.name, self._names.region)
            return str(patiently(lambda: self._api.call("iam", "get_role", RoleName=name))["Role"]["Arn"])
        profile = read(self._api, "get_instance_profile", InstanceProfileName=self._profile).get("InstanceProfile", {})
        if not profile.get("Roles"):
            raise InvalidConfiguration(f"the instance profile {self._profile} does not exist, or has no role")
        return str(profile["Roles"][0]["Arn"])


def _policy(bucket: str, role: str) -> str:
    partition = role.split(":")[1]
    arn = f"arn:{partition}:s3:::{bucket}"
    statement = {"Effect": "Allow", "Principal": {"AWS": role}, "Action": SERVER_ACTIONS, "Resource": [arn, f"{arn}/*"]}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})
