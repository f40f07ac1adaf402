"""Allocation of load balancer addresses to Services as they come, change and go. Pure.

A change costs what it concerns: the Service, and those that wait for what it gives back; neither the number of Services nor of
addresses counts. Only a change of the pools looks at all of them.

A Service keeps the addresses that it has, also when it requests another IP family, too, and when their pool changes or goes: until it
asks for another pool or address. Two that claim the same one when the controller starts (a status written by hand, two controllers at
once): the older Service keeps it, unless they may share it (`shared_addresses`). So a restart, or two runs at the same time, end at the
same answer.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from moorings_core.ports.cloud import LoadBalancer
from moorings_core.ports.objects import Key

from .held_addresses import FreeAddresses, HeldAddresses
from .pool_objects import PoolUse
from .pools import Pool, family_of
from .waiting_services import Need, WaitingServices

FAMILIES = ("IPv4", "IPv6")
LAST = 1 << 31
"""The rank of a pool for some Services that has no priority"""


class Allocator:
    """The addresses of all Services. desired: what each should have, and why it lacks something."""

    def __init__(
        self,
        pools: Sequence[Pool],
        labels_of: Callable[[str], Mapping[str, str]] = lambda namespace: {},
        node_at: Callable[[str], str] = lambda address: "",
    ) -> None:
        """labels_of: returns the labels of a namespace. node_at: returns the node that has an address, which no Service is given."""
        self._node_at = node_at
        self.desired: dict[Key, LoadBalancer] = {}
        self._labels_of = labels_of
        self._changed: dict[Key, None] = {}
        self._changed_pools: dict[str, None] = {}
        self._start(pools)

    def _start(self, pools: Sequence[Pool]) -> None:
        self.pools = tuple(pools)
        self._held, self._waiting = HeldAddresses(), WaitingServices()
        self._free = {(pool.name, family): FreeAddresses(pool, family, self._is_used) for pool in pools for family in FAMILIES}
        self._assigned: Counter[Need] = Counter()
        self._outside: dict[str, dict[str, str]] = {}

    def _is_used(self, address: str) -> bool:
        return address in self._held or bool(self._node_at(address))

    def load(self, actual: Iterable[LoadBalancer]) -> None:
        """Take in all Services at once, the oldest first: each keeps what it has before any gets more."""
        kept = [(one, self._keep(one)) for one in actual]
        for one, own in kept:
            self._complete(one, own)

    def set_pools(self, pools: Sequence[Pool]) -> None:
        """Change the pools. Services keep their addresses; those that wait may have some now."""
        before, self.desired = self.desired, {}
        self._changed_pools |= dict.fromkeys([*self._outside, *(pool.name for pool in (*self.pools, *pools))])
        self._start(pools)
        self.load(before.values())

    def put(self, one: LoadBalancer) -> None:
        """Take in a Service that is new or has changed."""
        before = self.desired.get(one.service)
        if before is not None and replace(one, reason=before.reason) == before:  # what was decided has been written
            return
        if before is not None and not one.addresses:  # they are being written
            one = replace(one, addresses=before.addresses, origins=before.origins)
        self._decide(one)
        self._offer(before.addresses if before is not None else ())

    def remove(self, service: Key) -> None:
        """Take back the addresses of a Service that is gone."""
        before = self._withdraw(service)
        self.desired.pop(service, None)
        self._waiting.set(service, ())
        self._offer(before)

    def retry(self) -> None:
        """Look again at all that wait: they may be allowed more pools."""
        for service in self._waiting:
            self._decide(self.desired[service])

    def changes(self) -> list[LoadBalancer]:
        """Return the Services that were decided on since the last call."""
        changed, self._changed = self._changed, {}
        return [self.desired[service] for service in changed if service in self.desired]

    def changed_pools(self) -> list[str]:
        """Return the names of the pools whose use has changed since the last call."""
        changed, self._changed_pools = self._changed_pools, {}
        return list(changed)

    def use_of(self, name: str) -> PoolUse:
        """Return the use of a pool, also of one that is gone."""
        assigned = {family: self._assigned[name, family] for family in FAMILIES}
        sizes = next(
            ({family: pool.size(family) for family in FAMILIES} for pool in self.pools if pool.name == name), dict.fromkeys(FAMILIES, 0)
        )
        return PoolUse(assigned, {family: sizes[family] - assigned[family] for family in FAMILIES}, self._outside.get(name, {}))

    def pool_of(self, address: str) -> str:
        """Return the name of the pool that has an address, "" where none has."""
        return next((pool.name for pool in self.pools if pool.holds(address)), "")

    def _decide(self, one: LoadBalancer) -> None:
        self._withdraw(one.service)
        self._complete(one, self._keep(one))

    def _keep(self, one: LoadBalancer) -> dict[str, str]:
        """Give a Service what it keeps: of the families and pools that it asks for, one each, and no other's; with the pool of each."""
        origins, kept, families = dict(zip(one.addresses, one.origins, strict=False)), dict[str, str](), set[str]()
        for address in one.addresses:
            family = family_of(address)
            if family not in one.families or family in families or (one.wanted and address not in one.wanted):
                continue
            origin = self.pool_of(address) or origins.get(address, "")
            if origin and one.pool in ("", origin) and self._held.is_free_for(one, address):
                families.add(family)
                kept[address] = origin
                self._grant(one, address, origin)
        return kept

    def _complete(self, one: LoadBalancer, kept: dict[str, str]) -> None:
        """Give a Service what it asks for besides, and note what it waits for."""
        pools = self._eligible(one) if one.families else []
        needs: list[Need] = []
        if not one.families:
            found, reason = kept, ""
        elif one.wanted:
            found, reason, needs = self._wanted(one, kept)
        elif pools:
            found, reason, needs = self._one_of_each_family(one, kept, pools)
        else:
            found, reason = kept, self._why_no_pool(one)
            reason = "" if {family_of(address) for address in kept} >= set(one.families) else reason
            needs = [("", "")] if reason else []
        for address in found.keys() - kept.keys():
            self._grant(one, address, found[address])
        self.desired[one.service] = replace(one, addresses=tuple(found), origins=tuple(found.values()), reason=reason)
        self._changed[one.service] = None
        self._waiting.set(one.service, needs)

    def _why_no_pool(self, one: LoadBalancer) -> str:
        if any(pool.name == one.pool for pool in self.pools):
            return f"the pool {one.pool} is reserved for other namespaces or Services by its serviceAllocation"
        if one.pool:
            return f"no pool named {one.pool}"
        return "every pool has autoAssign: false or is reserved for other Services" if self.pools else "no address pool is configured"

    def _wanted(self, one: LoadBalancer, kept: dict[str, str]) -> tuple[dict[str, str], str, list[Need]]:
        for address in one.wanted:
            if address not in kept and (reason := self._reason_against(one, address)):
                return kept, reason, [("", address)]
        return {address: kept.get(address) or self.pool_of(address) for address in one.wanted}, "", []

    def _reason_against(self, one: LoadBalancer, address: str) -> str:
        try:
            pools = [pool for pool in self.pools if pool.holds(address)]
        except ValueError:
            return f"{address} is not an IP address"
        if not pools:
            return f"{address} is in no address pool"
        if one.pool and all(pool.name != one.pool for pool in pools):
            return f"{address} is not in the pool {one.pool}"
        if not any(self._fits(pool, one) for pool in pools):
            return f"{address} is in the pool {pools[0].name}, which is for other Services"
        if family_of(address) not in one.families:
            return f"{address} is of a family that the Service does not have"
        if node := self._node_at(address):
            return f"{address} is the address of the node {node}"
        return "" if self._held.is_free_for(one, address) else f"{address} is in use"

    def _eligible(self, one: LoadBalancer) -> list[Pool]:
        """Return the pools that a Service may have an address of, first those for some Services only."""
        found = [pool for pool in self.pools if (one.pool == pool.name or (not one.pool and pool.auto)) and self._fits(pool, one)]
        return sorted(found, key=lambda pool: (pool.allocation is None, (pool.allocation and pool.allocation.priority) or LAST))

    def _fits(self, pool: Pool, one: LoadBalancer) -> bool:
        namespace = one.service.namespace
        return pool.allocation is None or pool.allocation.fits(namespace, self._labels_of(namespace), one.labels)

    def _one_of_each_family(self, one: LoadBalancer, kept: dict[str, str], pools: Sequence[Pool]) -> tuple[dict[str, str], str, list[Need]]:
        """Return an address of every family, and why one is missing. A new Service that requires both gets none without the other."""
        found, missing = {family_of(address): address for address in kept}, list[str]()
        for family in one.families:
            if family not in found:
                free = next(self._candidates(one, pools, family), None)
                if free is None:
                    missing.append(family)
                else:
                    found[family] = free
        addresses = {found[family]: self.pool_of(found[family]) or kept[found[family]] for family in one.families if family in found}
        needs = [(pool.name, family) for family in missing for pool in pools]
        if not missing or (addresses and one.prefers):
            return addresses, "", needs
        return kept, f"no free {missing[0]} address in {', '.join(pool.name for pool in pools)}", needs

    def _candidates(self, one: LoadBalancer, pools: Sequence[Pool], family: str) -> Iterator[str]:
        """Yield addresses that a Service can have, those that it may share first."""
        shared = (address for address in self._held.shared_by(one) if family_of(address) == family and not self._node_at(address))
        yield from (address for address in shared if any(pool.holds(address) for pool in pools))
        yield from filter(None, (self._free[pool.name, family].first() for pool in pools))

    def _grant(self, one: LoadBalancer, address: str, origin: str) -> None:
        if address not in self._held:
            self._count(address, origin, str(one.service))
        self._held.give(one, address)

    def _count(self, address: str, origin: str, service: str) -> None:
        pool = self.pool_of(address)
        self._changed_pools[pool or origin] = None
        if pool:
            self._assigned[pool, family_of(address)] += 1
        else:
            self._outside.setdefault(origin, {})[address] = service

    def _withdraw(self, service: Key) -> tuple[str, ...]:
        """Take back all addresses of a Service, and return them."""
        before = self.desired.get(service)
        if before is None:
            return ()
        for address, origin in zip(before.addresses, before.origins, strict=True):
            self._held.take(service, address)
            if address in self._held:
                continue
            pools, family = [pool.name for pool in self.pools if pool.holds(address)], family_of(address)
            self._changed_pools[pools[0] if pools else origin] = None
            if pools:
                self._assigned[pools[0], family] -= 1
            else:
                self._outside[origin].pop(address)
            for name in pools:
                self._free[name, family].give_back(address)
        return before.addresses

    def _offer(self, addresses: Iterable[str]) -> None:
        """Give addresses that have become free to Services that wait for them."""
        for address in addresses:
            for need in (("", address), (self.pool_of(address), family_of(address))):
                asked = set[Key]()
                while (taker := self._taker(need, address, asked)) is not None:
                    asked.add(taker)
                    self._decide(self.desired[taker])

    def _taker(self, need: Need, address: str, asked: set[Key]) -> Key | None:
        """Return the first Service that waits, can have an address, and was not asked yet."""
        if self._held.is_exclusive(address):
            return None
        queue = (key for key in self._waiting.queue(need) if key not in asked)
        return next((key for key in queue if self._held.is_free_for(self.desired[key], address)), None)


def assign(actual: Sequence[LoadBalancer], pools: Sequence[Pool]) -> list[LoadBalancer]:
    """Return what each should have, where nothing is known but what they have: as the controller does when it starts."""
    allocator = Allocator(pools)
    allocator.load(actual)
    return [allocator.desired[one.service] for one in actual]
