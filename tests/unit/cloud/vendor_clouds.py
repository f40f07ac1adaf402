"""What the providers of GCE and AWS build for load balancers, kept in memory. Neither calls an API."""

from __future__ import annotations

from dataclasses import replace

from moorings_cloud.aws.provider import AwsProvider
from moorings_cloud.gce.provider import GceProvider

from . import aws_objects, gce_objects
from .memory_cloud import IncrementalCloud, MemoryType


class GroupType(MemoryType):
    """Keeps members in sets, and refuses a change that does not fit them."""

    def __init__(self, cloud, name, mutable, field):
        super().__init__(cloud, name, mutable)
        self.field, self.members = field, {}

    def list(self):
        return [replace(each, spec={**each.spec, self.field: sorted(self.members[each.name])}) for each in super().list()]

    def create(self, resource, token):
        self.members[resource.name] = set(resource.spec[self.field])
        return super().create(resource, token)

    def update(self, resource, observed, fields, token):
        made = super().update(resource, observed, fields, token)
        self.members[resource.name] = set(resource.spec[self.field])
        return made

    def change_members(self, name, outputs, change, token):
        self.cloud.calls.append(("members", self.name, name))
        assert self.members[name].isdisjoint(change.added) and self.members[name].issuperset(change.removed)
        self.members[name] ^= {*change.added, *change.removed}


class VendorCloud(IncrementalCloud):
    """name: "gce" or "aws"."""

    def __init__(self, name):
        super().__init__(name)
        if name == "gce":
            real, self.facts, kind, field = GceProvider(gce_objects.SETTINGS, "uid"), gce_objects.FACTS, "instance-group", "instances"
        else:
            real, self.facts, kind, field = (
                AwsProvider({"region": "eu-west-1"}, cluster="uid"),
                aws_objects.FACTS,
                "target-group",
                "targets",
            )
        self.load_balancer, self.shared, self.sharing_key, self.node_kind = (
            real.load_balancer,
            real.shared,
            real.sharing_key,
            real.node_kind,
        )
        self.types = {each: MemoryType(self, each, found.mutable) for each, found in real.types.items()}
        self.groups = self.types[kind] = GroupType(self, kind, real.types[kind].mutable, field)

    def outputs(self, kind):
        return super().outputs(kind) | {"range": "198.18.0.1/32"}

    def ingress(self, service, observed):
        return [{"ip": "198.18.0.1"}]

    def provider_id(self, number):
        """Return a machine in one of three zones."""
        place = f"{gce_objects.PROJECT}/{gce_objects.REGION}-" if self.name == "gce" else "/eu-west-1"
        return f"{self.name}://{place}{'abc'[number % 3]}/i-{number:04}"
