"""Node IPAM: each node gets its own pod CIDR out of the cluster's, one per address family.

Allocations are read from the nodes themselves, so none can leak: a deleted node's range is free. All nodes share one work key, so that two
of them never get the same range in one tick.
"""

from __future__ import annotations

import ipaddress
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from datetime import datetime
from itertools import chain, islice

from moorings_core.base.scheme.selectors import parse_labels
from moorings_core.client.resources import NODES
from moorings_core.ports import timestamps
from moorings_core.ports.client import Patch
from moorings_core.ports.cluster import NetworkConfig
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key, Object, is_deleting, labels_of, name_of, resource_version_of, uid_of
from moorings_core.ports.ranges import STANDBY_RANGES, ClusterRanges, routed_ranges, standby_ranges, versions_of
from moorings_core.ports.simulation import REAL_NODES

from .framework import Intent, PendingEvent, Result, View, Watch, WorkKey
from .framework.ledgers import ChangeLog, Follower, Ledgers
from .intervals import Intervals
from .recorded_ranges import record_in, watch_record
from .tally import Tally

SWEEP: WorkKey = ("", "nodes")
PREFIX_V6 = 64
BURST = 500
Range = ipaddress.IPv4Network | ipaddress.IPv6Network


class NodeIpamController:
    """Allocates a pod CIDR of each family to nodes without one."""

    name = "cidrAllocator"

    def __init__(self, network: NetworkConfig, services: Sequence[str] = ()) -> None:
        """services: the ranges of ClusterIPs, which nodes must not get. Source: upstream's nodeipam, filterOutServiceRange."""
        self._configured = ClusterRanges(network.pod_cidrs, tuple(services))
        self._prefix = {4: network.node_prefix, 6: max(PREFIX_V6, network.node_prefix)}
        self._ledgers: Ledgers[_Allocations] = Ledgers()

    def watches(self) -> Sequence[Watch]:
        """Reads nodes, and the record of the ranges."""
        return Watch(NODES, _mapping), watch_record(SWEEP)

    def reconcile(self, key: WorkKey, view: View, now: datetime) -> Result:
        """Give every node that lacks one the first free range, in order of age."""
        log = view.summary(NODES, "namespace", "", _NodeRanges)
        ranges = record_in(view) or self._configured
        services = [ipaddress.ip_network(cidr) for cidr in ranges.services]
        with self._ledgers.use(key, services, lambda: _Allocations(services)) as allocations:
            allocations.update(log, view)
        free = [self._free(ranges.pods, version, allocations) for version in versions_of(ranges.pods)]
        intents: list[Intent] = []
        for (_, name), *given in zip(allocations.nodes.members("waiting"), *free, strict=False) if free else ():
            intents.append(_give(log.objects[Key("", name)], [str(cidr) for cidr in given]))
            allocations.unreported.discard(name)
            if len(intents) == BURST:
                return Result(intents)
        if ranges.offered and not intents:  # both would draw the same free range
            intents += islice(self._offers(ranges, log.objects.values(), allocations), BURST)
        refused, allocations.unreported = sorted(allocations.unreported), set()
        return Result(intents, [_refusal(log.objects[Key("", name)]) for name in refused])

    def _offers(self, ranges: ClusterRanges, nodes: Iterable[Object], allocations: _Allocations) -> Iterator[Intent]:
        """Give nodes the standby ranges that a swap asks for."""
        free = {version: self._free(ranges.offered, version, allocations) for version in versions_of(ranges.offered)}
        real = parse_labels(REAL_NODES)
        for node in sorted(nodes, key=name_of):
            lacking = ranges.lacking_versions(node) if real.matches(labels_of(node)) else ()
            if given := [str(cidr) for version in lacking for cidr in islice(free[version], 1)]:
                yield _patch(node, {"annotations": {STANDBY_RANGES: ",".join([*standby_ranges(node), *given])}}, {})

    def _free(self, cidrs: Sequence[str], version: int, allocations: _Allocations) -> Iterator[Range]:
        clusters = (cluster for cluster in map(ipaddress.ip_network, cidrs) if cluster.version == version)
        return chain.from_iterable(allocations.free(cluster, max(self._prefix[version], cluster.prefixlen)) for cluster in clusters)


class _NodeRanges(ChangeLog):
    @staticmethod
    def facts(obj: Object) -> object:
        return obj["metadata"].get("uid"), routed_ranges(obj), is_deleting(obj)


class _Allocations:
    """The ledger: the addresses that nodes and Services have, by family, and the nodes that wait for a range."""

    def __init__(self, services: Sequence[Range]) -> None:
        self._follower = Follower()
        self._holders: dict[tuple[int, int], Counter[Range]] = defaultdict(Counter)
        """By family and prefix length"""
        self._taken = {4: Intervals(), 6: Intervals()}
        self.nodes: Tally[tuple[str, str]] = Tally()
        self.unreported: set[str] = set()
        """Waiting nodes without an event that says so"""
        for cidr in services:
            self._take(cidr)

    def update(self, log: ChangeLog, view: View) -> None:
        for old, new in self._follower.changes(log, view):
            if old is not None:
                self._count(old, self._release, is_waiting=False)
            if new is not None:
                self._count(new, self._take, is_waiting=not routed_ranges(new) and not is_deleting(new))

    def _count(self, node: Object, change: Callable[[Range], None], *, is_waiting: bool) -> None:
        for cidr in routed_ranges(node):
            change(ipaddress.ip_network(cidr, strict=False))
        self.nodes.put((timestamps.created(node), name_of(node)), ("waiting",) if is_waiting else ())
        (self.unreported.add if is_waiting else self.unreported.discard)(name_of(node))

    def _take(self, cidr: Range) -> None:
        self._holders[cidr.version, cidr.prefixlen][cidr] += 1
        self._taken[cidr.version].add(*_span(cidr))

    def _release(self, cidr: Range) -> None:
        """Two CIDRs overlap only if one contains the other: larger ones are looked up, and the few smaller ones taken again."""
        alike = self._holders[cidr.version, cidr.prefixlen]
        alike[cidr] -= 1
        if not alike[cidr]:
            del alike[cidr]
        self._taken[cidr.version].discard(*_span(cidr))
        for (version, length), holders in self._holders.items():
            if version == cidr.version:
                for other in holders if length > cidr.prefixlen else filter(holders.get, [cidr.supernet(new_prefix=length)]):
                    self._taken[version].add(*_span(other))

    def free(self, cluster: Range, length: int) -> Iterator[Range]:
        """Iterate over the subnets of a prefix length of which no address is taken."""
        size = 1 << (cluster.max_prefixlen - length)
        for gap in self._taken[cluster.version].gaps(*_span(cluster)):
            for start in range(gap.start + -gap.start % size, gap.stop - size + 1, size):
                yield type(cluster)((start, length))


def _span(cidr: Range) -> tuple[int, int]:
    return int(cidr.network_address), int(cidr.network_address) + cidr.num_addresses


def _refusal(node: Object) -> PendingEvent:
    return PendingEvent(node, "Warning", "CIDRNotAvailable", f"Node {name_of(node)}: no pod CIDR is free")


def _give(node: Object, cidrs: Sequence[str]) -> Intent:
    return _patch(node, {}, {"podCIDR": cidrs[0], "podCIDRs": list(cidrs)})


def _patch(node: Object, metadata: Object, spec: Object) -> Intent:
    guard = {"uid": uid_of(node), "resourceVersion": resource_version_of(node)}
    return Intent(Patch(NODES, "", name_of(node), {"metadata": guard | metadata, "spec": spec}), ignored_errors=(NotFound,))


def _mapping(view: View, old: Object | None, new: Object | None) -> Iterable[WorkKey]:
    """A waiting node is tried again when a range is released or its own write has failed, not at its heartbeats."""
    if old is not None and new is not None and _NodeRanges.facts(old) == _NodeRanges.facts(new):
        return ()
    return (SWEEP,)
