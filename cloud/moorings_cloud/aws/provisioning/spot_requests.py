"""Persistent Spot requests. One must be cancelled before its instance is terminated, or it launches another that has no tags.

Source: the EC2 User Guide, "Manage your Spot Instances".
"""

from moorings_cloud.aws.client import Api, Item, matching
from moorings_cloud.aws.network import ALIVE

from .ownership import Mark

LIVE = ("open", "active", "disabled")


class SpotRequests:
    """The requests of one cluster."""

    def __init__(self, api: Api, mark: Mark) -> None:
        self._api = api
        self._mark = mark

    def cancel(self, machine: str = "") -> None:
        """Cancel those of a machine, or all."""
        if live := [request["SpotInstanceRequestId"] for request in self._listed(machine) if request["State"] in LIVE]:
            self._api.call("ec2", "cancel_spot_instance_requests", SpotInstanceRequestIds=live)

    def strays(self, machine: str = "") -> list[str]:
        """Return the ids of instances that a request has launched because its first instance was terminated."""
        ids = [request["InstanceId"] for request in self._listed(machine) if request.get("InstanceId")]
        if not ids:
            return []
        reservations = self._api.items("ec2", "describe_instances", "Reservations", Filters=matching({"instance-state-name": ALIVE}))
        instances = [instance for reservation in reservations for instance in reservation["Instances"]]
        return [instance["InstanceId"] for instance in instances if instance["InstanceId"] in ids and not self._mark.owns(instance)]

    def _listed(self, machine: str) -> list[Item]:
        return [*self._api.items("ec2", "describe_spot_instance_requests", "SpotInstanceRequests", Filters=self._mark.filters(machine))]
