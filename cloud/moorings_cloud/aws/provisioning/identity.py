"""The servers' role and instance profile as types of the engine. Their name follows from the cluster file, so nothing is listed."""

import json
from abc import abstractmethod
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from moorings_cloud.aws.client import Api, Item
from moorings_cloud.aws.errors import completing
from moorings_cloud.aws.permissions import ROLE_PREFIX
from moorings_cloud.engine.errors import CloudError, ResourceInUse, ResourceNotFound
from moorings_cloud.engine.model import Observed, Resource
from moorings_cloud.engine.names import name_of
from moorings_cloud.engine.provider import ResourceType

from .calls import patiently
from .ownership import Mark

IDENTITY = "identity"
POLICY = "moorings-server"


def identity_name(cluster: str, region: str) -> str:
    """Return the name of a cluster's role and profile. IAM is global, and clusters in two regions may have one name."""
    return name_of(cluster, region, facts=[cluster, region], limit=64, prefix=ROLE_PREFIX)


def read(api: Api, operation: str, **parameters: Any) -> Item:
    """Return IAM's answer, which is empty if there is no such thing."""
    try:
        return api.call("iam", operation, **parameters)
    except ResourceNotFound:
        return {}


class _Named(ResourceType):
    def __init__(self, api: Api, mark: Mark) -> None:
        self._api = api
        self._mark = mark

    def list(self) -> Sequence[Observed]:
        """Return the cluster's, if it exists."""
        observed = self.find(identity_name(self._mark.name, self._api.resolved_region))
        return [observed] if observed and observed.owned else []

    @abstractmethod
    def find(self, name: str) -> Observed | None:
        """Return the resource, regardless of its owner. The default would not do, because `list` calls this method."""


class Roles(_Named):
    """Roles that instances assume, with one inline policy."""

    mutable = frozenset({"policy"})

    def find(self, name: str) -> Observed | None:
        """Return a role."""
        role = read(self._api, "get_role", RoleName=name).get("Role")
        if role is None:
            return None
        policy = read(self._api, "get_role_policy", RoleName=name, PolicyName=POLICY).get("PolicyDocument")
        return Observed("role", name, IDENTITY, {"policy": policy}, {"id": name}, self._mark.owns(role))

    def create(self, resource: Resource, token: str) -> Observed:
        """Create a role with its policy."""
        service = "ec2.amazonaws.com.cn" if self._api.resolved_region.startswith("cn-") else "ec2.amazonaws.com"
        trust = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"Service": service}, "Action": "sts:AssumeRole"}]}
        name = resource.name
        self._api.call("iam", "create_role", RoleName=name, AssumeRolePolicyDocument=json.dumps(trust), Tags=self._mark.tags(name))
        with completing(name):
            return self.update(resource, Observed("role", name, IDENTITY, {}, {"id": name}), ["policy"], token)

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Replace the policy, as after an upgrade."""
        document = json.dumps(resource.spec["policy"])
        patiently(lambda: self._api.call("iam", "put_role_policy", RoleName=resource.name, PolicyName=POLICY, PolicyDocument=document))
        return replace(observed, spec=resource.spec)

    def delete(self, observed: Observed, token: str) -> None:
        """Delete a role. Raises CloudError if other policies were added to it."""
        with suppress(ResourceNotFound):
            self._api.call("iam", "delete_role_policy", RoleName=observed.name, PolicyName=POLICY)
        try:
            patiently(lambda: self._api.call("iam", "delete_role", RoleName=observed.name), lambda error: isinstance(error, ResourceInUse))
        except ResourceInUse as error:
            raise CloudError(f"{error}: remove the policies that were added to it, then repeat this command") from None


class Profiles(_Named):
    """Instance profiles, with their role."""

    mutable = frozenset({"role"})

    def find(self, name: str) -> Observed | None:
        """Return a profile."""
        profile = read(self._api, "get_instance_profile", InstanceProfileName=name).get("InstanceProfile")
        if profile is None:
            return None
        role = next((role["RoleName"] for role in profile["Roles"]), "")
        return Observed("instance-profile", name, IDENTITY, {"role": role}, {"id": name}, self._mark.owns(profile))

    def create(self, resource: Resource, token: str) -> Observed:
        """Create a profile with its role."""
        name = resource.name
        self._api.call("iam", "create_instance_profile", InstanceProfileName=name, Tags=self._mark.tags(name))
        with completing(name):
            return self.update(resource, Observed("instance-profile", name, IDENTITY, {"role": ""}, {"id": name}), ["role"], token)

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Give a profile its role."""
        self._empty(observed)
        role = resource.spec["role"]
        patiently(lambda: self._api.call("iam", "add_role_to_instance_profile", InstanceProfileName=resource.name, RoleName=role))
        return replace(observed, spec=resource.spec)

    def delete(self, observed: Observed, token: str) -> None:
        """Delete a profile."""
        self._empty(observed)
        self._api.call("iam", "delete_instance_profile", InstanceProfileName=observed.name)

    def _empty(self, observed: Observed) -> None:
        if role := observed.spec["role"]:
            with suppress(ResourceNotFound):
                self._api.call("iam", "remove_role_from_instance_profile", InstanceProfileName=observed.name, RoleName=role)
