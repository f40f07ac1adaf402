"""The Elastic IP addresses of servers, which stay the same when a server is stopped. Each is tagged with its machine's name."""

from contextlib import suppress

from moorings_cloud.aws.client import Api, Item
from moorings_cloud.engine.errors import ResourceInUse, ResourceNotFound

from .calls import patiently
from .ownership import Mark


class Addresses:
    """The addresses of one cluster."""

    def __init__(self, api: Api, mark: Mark) -> None:
        self._api = api
        self._mark = mark

    def listed(self, machine: str = "") -> list[Item]:
        """Return those of a machine, or all; associated ones first."""
        addresses = self._api.items("ec2", "describe_addresses", "Addresses", Filters=self._mark.filters(machine))
        return sorted(addresses, key=lambda address: not address.get("AssociationId"))

    def ensure(self, machine: str, instance_id: str) -> str:
        """Give a running instance its machine's address, and return that."""
        tags = self._mark.specifications(machine, "elastic-ip")
        address, *doubles = self.listed(machine) or [self._api.call("ec2", "allocate_address", Domain="vpc", TagSpecifications=tags)]
        if address.get("InstanceId") != instance_id:
            patiently(lambda: self._api.call("ec2", "associate_address", AllocationId=address["AllocationId"], InstanceId=instance_id))
        for double in doubles:
            self._release(double)
        return str(address["PublicIp"])

    def release(self, machine: str = "") -> None:
        """Release those of a machine, or all."""
        for address in self.listed(machine):
            self._release(address)

    def _release(self, address: Item) -> None:
        if address.get("AssociationId"):
            with suppress(ResourceNotFound):
                self._api.call("ec2", "disassociate_address", AssociationId=address["AssociationId"])
        with suppress(ResourceNotFound):
            patiently(
                lambda: self._api.call("ec2", "release_address", AllocationId=address["AllocationId"]),
                lambda error: isinstance(error, ResourceInUse),
            )
