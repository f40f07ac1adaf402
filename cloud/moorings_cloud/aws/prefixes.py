"""Prefixes of network interfaces: the VPC sends packets for pods to the node whose interface has the prefix, without any route."""

from collections.abc import Iterable, Sequence
from ipaddress import IPv4Network, IPv6Network, ip_network

from moorings_cloud.engine.errors import InvalidConfiguration
from moorings_cloud.engine.model import Observed, Resource
from moorings_cloud.engine.provider import ResourceType

from .client import Api
from .facts import Machine
from .network import Network

STACK = "routes"
LENGTH = {4: 28, 6: 80}
"""Source: "Assign prefixes to Amazon EC2 network interfaces\""""


def prefixes_of(ranges: Iterable[str]) -> list[str]:
    """Return the prefixes that make up ranges of pods. Raises InvalidConfiguration for ranges that are too small."""
    found: list[str] = []
    for each in map(ip_network, ranges):
        length = LENGTH[each.version]
        if each.prefixlen > length:
            raise InvalidConfiguration(
                f"pod range {each}: an interface takes prefixes of /{length}, so that is the smallest range of a node"
            )
        if length - each.prefixlen > 8:
            raise InvalidConfiguration(f"pod range {each}: it would take more than 256 prefixes of /{length}")
        found += map(str, each.subnets(new_prefix=length))
    return sorted(found)


def is_within(cidr: str, ranges: Iterable[str]) -> bool:
    """Return whether a range lies in one of others. Names of lists of prefixes are no ranges."""
    if "/" not in cidr:
        return False
    wanted = ip_network(cidr, strict=False)
    return any(_contains(ip_network(each, strict=False), wanted) for each in ranges)


def _contains(outer: IPv4Network | IPv6Network, inner: IPv4Network | IPv6Network) -> bool:
    first, last = int(outer.network_address), int(outer.broadcast_address)
    return outer.version == inner.version and first <= int(inner.network_address) <= int(inner.broadcast_address) <= last


class Prefixes(ResourceType):
    """The prefixes of instances' first interfaces that are for pods, by instance."""

    mutable = frozenset({"prefixes"})

    def __init__(self, api: Api, network: Network, pod_ranges: Sequence[str]) -> None:
        self._api, self._network, self._ranges = api, network, pod_ranges

    def list(self) -> Sequence[Observed]:
        """Return the prefixes of all instances that have some, except those of other clusters."""
        foreign = self._network.foreign_machines() if self._ranges else set()
        found = [self._observed(machine) for machine in self._network.machines().values() if machine.id not in foreign]
        return [each for each in found if each.spec["prefixes"]]

    def find(self, name: str) -> Observed | None:
        """Return the prefixes of an instance."""
        found = self._observed(self._network.machine(name))
        return found if found.spec["prefixes"] else None

    def create(self, resource: Resource, token: str) -> Observed:
        """Assign prefixes."""
        return self._change(resource, ())

    def update(self, resource: Resource, observed: Observed, fields: Sequence[str], token: str) -> Observed:
        """Assign and unassign prefixes."""
        return self._change(resource, observed.spec["prefixes"])

    def is_abandoned(self, observed: Observed) -> bool:
        """Never: prefixes go with their instance."""
        return False

    def delete(self, observed: Observed, token: str) -> None:
        """Unassign prefixes. With the instance, they are gone."""
        try:
            self._assign("unassign", self._network.machine(observed.name), observed.spec["prefixes"])
        except InvalidConfiguration:
            pass

    def _change(self, resource: Resource, before: Sequence[str]) -> Observed:
        machine, wanted = self._network.machine(resource.name), resource.spec["prefixes"]
        self._assign("unassign", machine, sorted(set(before) - set(wanted)))
        self._assign("assign", machine, sorted(set(wanted) - set(before)))
        return Observed(resource.type, resource.name, resource.stack, resource.spec, {"id": resource.name})

    def _assign(self, verb: str, machine: Machine, changed: Sequence[str]) -> None:
        for family, operation, field in ((4, "private_ip", "Ipv4Prefixes"), (6, "ipv6", "Ipv6Prefixes")):
            found = [each for each in changed if ip_network(each).version == family]
            if found:
                self._api.call("ec2", f"{verb}_{operation}_addresses", NetworkInterfaceId=machine.interface, **{field: found})
                self._network.instances.changed()

    def _observed(self, machine: Machine) -> Observed:
        mine = [each for each in machine.prefixes if is_within(each, self._ranges)]
        return Observed("prefixes", machine.id, STACK, {"prefixes": mine}, {"id": machine.id})
