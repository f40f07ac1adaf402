"""The ledger of a Service's slices: the wanted endpoints, the slices that hold each, and which slices may have to change."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence

from moorings_core.client.resources import ENDPOINT_SLICES
from moorings_core.ports.objects import Key, Object, is_deleting, key_of, name_of

from . import endpoints_model as model
from . import pods, topology_hints
from .backing_pods import BackingPods
from .framework import View
from .framework.ledgers import ChangeLog, Follower
from .tally import Tally

Group = tuple[str, tuple[model.Port, ...]]
"""Slices are of one address family and one set of ports."""
SLICE_WEIGHT = 20
"""A full slice takes as long as so many pods"""


class SliceLedger:
    """Endpoints are known by their group and the uid of their pod, slices by name."""

    def __init__(self, service: Object) -> None:
        self._service, self.families = service, service["spec"].get("ipFamilies") or ["IPv4"]
        self._pods, self._slices = BackingPods(service), Follower()
        self._of_pod: dict[Key, Sequence[tuple[Group, Object]]] = {}
        self._holders: dict[tuple[Group, str], list[str]] = {}
        self.wanted: dict[Group, dict[str, Object]] = {}
        self.unplaced: dict[Group, set[str]] = defaultdict(set)
        """Wanted endpoints that no slice holds"""
        self.stored: dict[str, Object] = {}
        self.suspects: set[str] = set()
        """Slices that may differ from what is wanted; the controller takes out those that don't"""
        self.slices: Tally[tuple[int, str]] = Tally()
        """(-endpoints, name), under the group, and under (family, "hinted") and (family, "lacks hints")"""
        self.ready: Counter[tuple[str, bool]] = Counter()
        """Wanted ready endpoints, by family and by whether they have a zone"""
        self.hints: dict[str, Counter[str]] = defaultdict(Counter)
        """The hints of stored slices, by family and zone"""

    def update(self, view: View) -> None:
        """Take in what has changed."""
        log = view.summary(ENDPOINT_SLICES, "service", "/".join(key_of(self._service)), ChangeLog)
        for old, new in self._slices.changes(log, view, SLICE_WEIGHT):
            self._slice_changed(*(each if each and not is_deleting(each) else None for each in (old, new)))
        for key, pod, zone in self._pods.changes(view):
            self._pod_changed(key, [] if pod is None else list(self._endpoints(pod, zone)))

    def held(self, group: Group, stored: Object) -> list[Object]:
        """Return the wanted endpoints that stay in a slice: one that several slices hold stays in the first by name."""
        wanted, name = self.wanted.get(group, {}), name_of(stored)
        return [wanted[uid] for uid in _uids(stored) if uid in wanted and min(self._holders[group, uid]) == name]

    def _pod_changed(self, key: Key, after: list[tuple[Group, Object]]) -> None:
        before = self._of_pod.pop(key, [])
        if after:
            self._of_pod[key] = after
        if before != after:
            for sign, endpoints in ((-1, before), (1, after)):
                for group, endpoint in endpoints:
                    self._want(group, endpoint, sign)

    def _endpoints(self, pod: Object, zone: str) -> Iterator[tuple[Group, Object]]:
        ports = model.ports_of(self._service, pod)
        for family in self.families if ports or not self._service["spec"].get("ports") else ():
            if address := model.address_of(pod, family):
                yield (family, ports), _endpoint(self._service, pod, address, zone)

    def _want(self, group: Group, endpoint: Object, sign: int) -> None:
        uid, wanted = endpoint["targetRef"]["uid"], self.wanted.setdefault(group, {})
        self.ready[group[0], "zone" in endpoint] += sign * endpoint["conditions"]["ready"]
        if sign > 0:
            wanted[uid] = endpoint
        elif wanted.pop(uid) and not wanted:
            del self.wanted[group]
        self._review(group, uid)

    def _review(self, group: Group, uid: str) -> None:
        holders = self._holders.get((group, uid), ())
        self.suspects.update(holders)
        if not holders and uid in self.wanted.get(group, ()):
            self.unplaced[group].add(uid)
        elif group in self.unplaced:
            self.unplaced[group].discard(uid)
            if not self.unplaced[group]:  # iterating over a set takes as long as when it was largest
                del self.unplaced[group]

    def _slice_changed(self, old: Object | None, new: Object | None) -> None:
        if old is None and new is None:
            return
        name = name_of(new or old or {})
        before, after = self._count(old, -1), self._count(new, 1)
        for place in before - after:
            self._holders[place].remove(name)
            if not self._holders[place]:
                del self._holders[place]
        for place in after - before:
            self._holders.setdefault(place, []).append(name)
        for place in before ^ after:
            self._review(*place)

    def _count(self, stored: Object | None, sign: int) -> set[tuple[Group, str]]:
        """Add a slice or take it away; return the endpoints that it holds."""
        if stored is None:
            return set()
        name, group, endpoints = name_of(stored), group_of(stored), stored.get("endpoints") or ()
        zones = topology_hints.hinted_zones(endpoints)
        self.hints[group[0]].update({zone: sign * count for zone, count in zones.items()})
        tags = {group: True, (group[0], "hinted"): any("hints" in each for each in endpoints), (group[0], "lacks hints"): "" in zones}
        self.slices.put((-len(endpoints), name), [tag for tag, holds in tags.items() if holds and sign > 0])
        if sign > 0:
            self.stored[name] = stored
            self.suspects.add(name)
        else:
            del self.stored[name]
            self.suspects.discard(name)
        return {(group, uid) for uid in _uids(stored)}


def group_of(stored: Object) -> Group:
    """Return the group of a stored slice."""
    ports = tuple(
        model.Port(p.get("name") or "", p.get("port") or 0, p.get("protocol") or "TCP", p.get("appProtocol") or "")
        for p in stored.get("ports") or ()
    )
    return (str(stored["addressType"]), ports)


def _uids(stored: Object) -> Iterable[str]:
    return dict.fromkeys((endpoint.get("targetRef") or {}).get("uid", "") for endpoint in stored.get("endpoints") or ())


def _endpoint(service: Object, pod: Object, address: str, zone: str) -> Object:
    serving, terminating = pods.is_ready(pod), is_deleting(pod)
    ready = model.publishes_unready(service) or (serving and not terminating)
    endpoint: Object = {
        "addresses": [address],
        "conditions": {"ready": ready, "serving": serving, "terminating": terminating},
        "targetRef": model.reference(pod),
    }
    optional = {"nodeName": pods.node_of(pod), "zone": zone, "hostname": model.hostname(service, pod)}
    return endpoint | {name: value for name, value in optional.items() if value}
