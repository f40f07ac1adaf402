"""What the running cluster has made: load balancers with their groups, routes, volumes and snapshots."""

from collections.abc import Sequence
from contextlib import suppress
from functools import partial

from moorings_cloud.aws import of_config
from moorings_cloud.aws.client import Api, Item, matching
from moorings_cloud.aws.provider import AwsProvider
from moorings_cloud.aws.tags import CLUSTER, RESOURCE, pairs
from moorings_cloud.engine.errors import ResourceInUse, ResourceNotFound
from moorings_cloud.engine.infrastructure import PATIENCE, infrastructure
from moorings_cloud.engine.provider import ResourceType
from moorings_cloud.engine.teardown import attempt_all, delete_stacks
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.provisioning import CloudResource

from .calls import patiently
from .ownership import Mark, tag


class Leftovers:
    """Found by the controllers' owner tag, which has the cluster's UID."""

    def __init__(self, api: Api, mark: Mark, config: ClusterConfig) -> None:
        self._api = api
        self._mark = mark
        self._config = config

    def in_network(self, vpc: str) -> list[CloudResource]:
        """Return what the controllers have made for a VPC, apart from routes and rules."""
        types = self._types(vpc)
        kinds = ("load-balancer", "target-group", "security-group")
        return [CloudResource(kind.replace("-", " "), resource.name, resource.stack) for kind in kinds for resource in types[kind].list()]

    async def delete_in_network(self, vpc: str, patience: float = PATIENCE) -> None:
        """Delete it all. A route has no tags and may be another cluster's, so only one whose machine is gone is deleted."""
        with infrastructure("aws", self._types(vpc)) as stacks:
            await stacks.refresh()
            for stack in [*stacks.inventory.stacks]:
                for resource in stacks.inventory.stack(stack):
                    if stacks.may_be_foreign(resource):
                        stacks.inventory.drop(resource.key)
            await delete_stacks(stacks, patience)

    def disks(self) -> list[CloudResource]:
        """Return volumes and snapshots."""
        volumes = [
            CloudResource("volume", volume["VolumeId"], f"{tag(volume, RESOURCE)}, {volume['Size']} GiB, {volume['AvailabilityZone']}")
            for volume in self._listed("Volume")
        ]
        return volumes + [CloudResource("snapshot", item["SnapshotId"], tag(item, RESOURCE)) for item in self._listed("Snapshot")]

    def delete_disks(self, *, skips_attached: bool = False) -> None:
        """Delete volumes and snapshots. Raises CloudError with all failures."""
        items = [(noun, item) for noun in ("Snapshot", "Volume") for item in self._listed(noun)]
        attempt_all(partial(self._delete, noun, item) for noun, item in items if not (skips_attached and item["State"] == "in-use"))

    def _delete(self, noun: str, item: Item) -> None:
        """A volume is in use until its terminated instance has let go of it."""
        delete = partial(self._api.call, "ec2", f"delete_{noun.lower()}", **{f"{noun}Id": item[f"{noun}Id"]})
        with suppress(ResourceNotFound):
            patiently(delete, lambda error: isinstance(error, ResourceInUse))

    def keep_disks(self) -> None:
        """Tag volumes and snapshots with the cluster's name, so that the cluster file still finds them when all else is gone."""
        for noun in ("Snapshot", "Volume"):
            for item in self._listed(noun):
                if not self._mark.owns(item):
                    self._api.call("ec2", "create_tags", Resources=[item[f"{noun}Id"]], Tags=pairs(self._mark.identity))

    def _listed(self, noun: str) -> Sequence[Item]:
        items = self._api.items("ec2", f"describe_{noun.lower()}s", f"{noun}s", Filters=matching({f"tag:{CLUSTER}": [self._mark.uid]}))
        return [item for item in items if item["State"] not in ("deleting", "deleted")]

    def _types(self, vpc: str) -> dict[str, ResourceType]:
        parameters = of_config(self._config, {**self._config.cloud.parameters, "vpc": vpc})
        types = AwsProvider(parameters, cluster=self._mark.uid).types
        return {name: kind for name, kind in types.items() if name != "prefixes"}  # those went with their instances
