"""Chooses the links on which an address is announced, and runs a `Layer2` on each.

Every link has its own election, so a node that lacks a link never holds an address for it.
"""

import asyncio
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Interface, IPv6Interface

from moorings_core.base import problems
from moorings_core.base.log import RepeatFilter, get_logger
from moorings_core.base.polling import is_set_within
from moorings_core.base.supervise import in_own_task
from moorings_core.kernel import rtnetlink
from moorings_core.kernel.rtnetlink import Link
from moorings_core.ports.cloud import Reach

from .layer2 import Layer2
from .pools import parsed

log = get_logger(__name__)
SCAN_SECONDS = 5.0
PRIMARY = ""
"""Stands for the link with the node's InternalIP"""
BY_SUBNET = "/"
"""Among interface names: the links with the address's subnet. No interface can have this name"""
ONLY_BY_SUBNET = "//"
"""The same without the primary link as a last resort, for an address that only one node of the whole cluster may hold"""
NO_MAC = "00:00:00:00:00:00"


@dataclass(frozen=True, slots=True)
class HostLink:
    """An Ethernet link of the node. is_primary: it has the node's InternalIP."""

    link: Link
    addresses: tuple[IPv4Interface | IPv6Interface, ...]
    is_primary: bool = False


def read_links(own: Sequence[str], netns: str | None) -> dict[str, HostLink]:
    """Return the node's Ethernet links by name. own: its InternalIPs. Blocks. Raises OSError."""
    with rtnetlink.connect(netns) as connection:
        links = connection.links()
        entries = [entry for entry in connection.addresses() if not entry.address.is_link_local]
    primary = next((entry.link for address in own for entry in entries if str(entry.address.ip) == address), 0)
    return {
        link.name: HostLink(
            Link(link.index, link.name, mac=link.mac),
            tuple(entry.address for entry in entries if entry.link == link.index),
            link.index == primary,
        )
        for link in links
        if len(link.mac) == len(NO_MAC) and link.mac != NO_MAC
    }


def _any_carrier(names: Sequence[str], netns: str | None) -> bool:
    with rtnetlink.connect(netns) as connection:
        return any(link and link.carrier for link in map(connection.link, names))


def is_on_link(address: str, links: Mapping[str, HostLink]) -> bool:
    """Whether an address is in the subnet of a link. Pure."""
    return bool(choose_links(address, (ONLY_BY_SUBNET,), links))


def choose_links(address: str, interfaces: Collection[str], links: Mapping[str, HostLink]) -> set[str]:
    """Return the links for an address. One that is in no link's subnet may be routed to the primary link. Pure."""
    names = links.keys() & set(interfaces)
    if BY_SUBNET in interfaces or ONLY_BY_SUBNET in interfaces:
        subnets = ((name, own.network) for name, link in links.items() for own in link.addresses)
        names |= {name for name, subnet in subnets if subnet.num_addresses > 1 and parsed(address) in subnet} or (
            {PRIMARY} if BY_SUBNET in interfaces else set()
        )
    return {PRIMARY if name == PRIMARY or links[name].is_primary else name for name in names}


class Links:
    """The node's part on all its links."""

    def __init__(
        self,
        primary: Layer2,
        node: str,
        own: Sequence[str],
        taken: Callable[[str], None],
        netns: str | None,
        left: Callable[[str], None] = lambda address: None,
    ) -> None:
        """The other arguments are those of `primary`."""
        self._node = node
        self._own = own
        self._taken = taken
        self._left = left
        self._netns = netns
        self._layers = {PRIMARY: primary}
        self._tasks: dict[str, asyncio.Task[None]] = {}
        self._links: dict[str, HostLink] | None = None
        """None while the kernel is not being read, as nothing is wanted"""
        self._wanted: dict[str, tuple[str, Collection[str]]] = {}
        self._without_link: set[str] = set()
        self._woken = asyncio.Event()

    def want(self, address: str, group: str, interfaces: Collection[str] = (BY_SUBNET,)) -> None:
        """Compete for an address on these interfaces, and on no others. group: see `Layer2.want`."""
        self._wanted[address] = (group, interfaces)
        names = set() if self._links is None else choose_links(address, interfaces, self._links)
        if names:
            self._without_link.discard(address)
        elif self._links is not None and address not in self._without_link and ONLY_BY_SUBNET not in interfaces:
            # Not a problem of the node: the interfaces may be meant to exist only on other nodes.
            self._without_link.add(address)
            log.warning("this node has no interface of the L2Advertisement", address=address, interfaces=",".join(sorted(interfaces)))
        if self._links is None or names - self._layers.keys():
            self._woken.set()
        for name, layer in self._layers.items():
            if name in names:
                layer.want(address, group)
            else:
                layer.unwant(address)

    def unwant(self, address: str) -> None:
        """Leave an address on all links."""
        self._wanted.pop(address, None)
        self._without_link.discard(address)
        for layer in self._layers.values():
            layer.unwant(address)

    def holds(self, address: str) -> bool:
        """Whether this node answers for an address on any link."""
        return any(address in layer.ownership.mine for layer in self._layers.values())

    async def reach_of(self, addresses: Collection[str]) -> dict[str, Reach]:
        """Return who would learn of addresses that this node answers for. Raises OSError."""
        links = await asyncio.to_thread(read_links, self._own, self._netns)
        return {address: Reach.LINK if is_on_link(address, links) else Reach.STATIC_ROUTE for address in addresses}

    def is_claimed(self, address: str) -> bool:
        """Whether another node's heartbeats claim an address on any link."""
        return any(layer.ownership.is_claimed(address) for layer in self._layers.values())

    def follows(self, address: str, node: str) -> bool:
        """Whether a node is the last other one whose heartbeats claimed an address."""
        return any(layer.ownership.predecessor(address).partition("/")[0] == node for layer in self._layers.values())

    def is_vacant(self, address: str) -> bool:
        """Whether this node competes for an address that no other host has at the moment."""
        if address not in self._wanted or self.holds(address):
            return False
        if self._links is not None and not choose_links(address, self._wanted[address][1], self._links):
            return False
        elections = [layer.ownership for layer in self._layers.values()]
        return not any(election.is_claimed(address) or election.stands_back(address, time.monotonic()) for election in elections)

    async def has_carrier(self, address: str) -> bool:
        """Whether a link in an address's subnet has a carrier. On a secondary link, a node that is cut off wins its own election."""
        links = self._links or {}
        names = choose_links(address, (ONLY_BY_SUBNET,), links)
        chosen = [name for name, link in links.items() if (PRIMARY if link.is_primary else name) in names]
        return await asyncio.to_thread(_any_carrier, chosen, self._netns)

    def saw(self, version: int) -> None:
        """Note the resourceVersion of an object that this node has seen."""
        for layer in self._layers.values():
            layer.saw(version)

    async def run(self, key: bytes) -> None:
        """Serve until cancelled. key: what heartbeats are signed with. Raises OSError when the primary link goes away."""
        self._layers = {PRIMARY: self._layers[PRIMARY]}
        self._tasks = {}
        self._links = None
        async with asyncio.TaskGroup() as group:
            group.create_task(self._layers[PRIMARY].run(key))
            while True:
                is_due = self._woken.is_set()
                self._woken.clear()
                links = await asyncio.to_thread(read_links, self._own, self._netns) if self._wanted else None
                if is_due or links != self._links:
                    await self._reconcile(links, group, key)
                await is_set_within(self._woken, None if links is None else SCAN_SECONDS)

    async def _reconcile(self, links: dict[str, HostLink] | None, group: asyncio.TaskGroup, key: bytes) -> None:
        current = links or {}
        needed = {name for address, (_, interfaces) in self._wanted.items() for name in choose_links(address, interfaces, current)}
        for name, task in tuple(self._tasks.items()):
            if name not in needed or current[name].link != (self._links or {})[name].link:
                del self._tasks[name], self._layers[name]
                task.cancel()
                await asyncio.wait([task])
        self._links = links
        for name in needed - self._layers.keys():
            own = [str(address.ip) for address in current[name].addresses]
            # Two links of a node may be on one segment, where they have to count as two candidates.
            layer = Layer2(f"{self._node[:200]}/{name}", own, self._taken, netns=self._netns, link=current[name].link, left=self._left)
            layer.saw(self._layers[PRIMARY].ownership.seen)
            self._layers[name] = layer
            self._tasks[name] = group.create_task(_serve(name, layer, key))
        for address, (address_group, interfaces) in self._wanted.items():
            self.want(address, address_group, interfaces)


async def _serve(name: str, layer: Layer2, key: bytes) -> None:
    """Run a secondary link, whose failure must not stop the others."""
    warn = RepeatFilter(log.warning)
    topic = f"link {name}"
    try:
        while True:
            recovered = asyncio.get_running_loop().call_later(SCAN_SECONDS, problems.clear, "cloud", topic)
            try:
                await in_own_task(layer.run(key))
            except* OSError as errors:
                warn("announcing load balancer addresses on a link failed, retrying", link=name, error=str(errors.exceptions[0]))
                problems.report("cloud", f"load balancer addresses are not announced on {name}: {errors.exceptions[0]}", topic=topic)
            finally:
                recovered.cancel()
            await asyncio.sleep(SCAN_SECONDS)
    finally:
        problems.clear("cloud", topic)
