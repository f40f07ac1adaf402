"""The peers of one node, kept as Nodes come and go: a change resolves only the Nodes whose outcome it may alter."""

import asyncio
from bisect import bisect_left
from collections.abc import Collection, Iterable, Mapping, Sequence

from moorings_core.ports.network import ACCEPTS, SENDS, Peer, PeerChange, Transport
from moorings_core.ports.objects import Object, name_of, status_of
from moorings_core.ports.sites import SITE, has_site_label

from .announcements import view_of
from .peer_claims import Claims
from .peers import PeerView, RangeLedger, facts, read, resolve_part, seniority

Rank = tuple[bool, bool, str, str]


class PeerCache:
    """What `resolve_peers` returns for all Nodes. It works beside the event loop: the first time takes longer the more there are."""

    def __init__(self, name: str, addresses: Sequence[str]) -> None:
        self._name, self._addresses = name, addresses
        self._table: _PeerTable | None = None
        self._changed: dict[str, Object | None] = {}
        self.newly_wrong: dict[str, tuple[str, ...]] = {}
        """The entries of `PeerView.wrong` that the last `update` has added or changed"""

    def notes(self, old: Object | None, new: Object | None) -> bool:
        """Take a change of a Node in; return whether it matters to peers."""
        node = new or old
        if node is None or facts(old) == facts(new):
            return False
        self._changed[name_of(node)] = new
        return True

    async def update(
        self, own: Object, nodes: Collection[Object], cluster: Sequence[str], readers: Iterable[Transport] = ()
    ) -> PeerChange | None:
        """Return how the peers have changed since the last call; None: any may have, or the own node has.

        nodes: all, own among them. readers: the transports that get the own node. Calls come one at a time.
        """
        table, self._table = self._table, None  # a cancelled call leaves its table to the thread
        changed, self._changed = self._changed, {}
        mine = read(own, self._addresses).peer
        basis = _basis(mine, cluster)
        before, known = table.own if table else None, dict[str, tuple[str, ...]]()
        if table is None or table.basis != basis or table.count_after(changed) != len(nodes):
            before, known = None, table.wrong if table else {}
            table, changed = _PeerTable(mine, self._addresses, cluster), {name_of(node): node for node in nodes}
        change = await asyncio.to_thread(table.update, own, changed) if changed else PeerChange()
        self._table = table
        self.newly_wrong = {name: words for name, words in table.newly_wrong.items() if known.get(name) != words} if changed else {}
        return None if before is None or _matters(before.annotations, table.own.annotations, readers) else change

    def view(self, *, peers: bool = True) -> PeerView:
        """Return what held when the last `update` returned. peers False: only the own node, which takes no copies."""
        table = self._table
        assert table is not None
        return PeerView(table.own, tuple(table.peers), dict(table.wrong)) if peers else PeerView(table.own, (), {})


class _PeerTable:
    """The outcome for each Node. basis: what every outcome depends on."""

    def __init__(self, own: Peer, addresses: Sequence[str], cluster: Sequence[str]) -> None:
        self.basis = _basis(own, cluster)
        self.own = own
        self.peers: list[Peer] = []
        self.wrong: dict[str, tuple[str, ...]] = {}
        self.newly_wrong: dict[str, tuple[str, ...]] = {}
        self._addresses, self._ledger = addresses, RangeLedger(cluster, own)
        self._nodes: dict[str, Object] = {}
        self._claims = Claims()
        self._ranks: list[Rank] = []

    def count_after(self, changed: Mapping[str, Object | None]) -> int:
        """Return the number of Nodes after a change: if the informer has another, a change was missed."""
        return len(self._nodes) + sum((node is not None) - (name in self._nodes) for name, node in changed.items())

    def update(self, own: Object, changed: Mapping[str, Object | None]) -> PeerChange:
        """Take in Nodes; None: deleted."""
        connected = self._claims.connected(changed) | self._reassign(changed)
        before = self._unlist(changed)
        for name, node in changed.items():
            self._replace(name, node)
        names = self._claims.connected(connected)
        before |= self._unlist(names)
        part = resolve_part(own, [self._nodes[name] for name in names if name in self._nodes], self._addresses, self._ledger)
        self._merge(names, part)
        return PeerChange([before[rank] for rank in sorted(before)], part.peers)

    def _reassign(self, changed: Mapping[str, Object | None]) -> set[str]:
        """Take in the ranges of Nodes; return the Nodes with a range or address whose holder changes by that."""
        old = {claim for name in changed if name in self._nodes for claim in self._ledger.claims(self._nodes[name])}
        new = {claim for node in changed.values() if node is not None for claim in self._ledger.claims(node)}
        moved = self._ledger.holders.replace(old - new, new - old)
        return {name for block, whole in moved.items() for name in (self._claims.within if whole else self._claims.exactly)(*block)}

    def _replace(self, name: str, node: Object | None) -> None:
        self._claims.remove(name)
        self._nodes.pop(name, None)
        if node is not None:
            self._nodes[name] = _trimmed(node)
            self._claims.add(read(node).peer)

    def _merge(self, names: set[str], part: PeerView) -> None:
        for peer in part.peers:
            rank = _rank(self._nodes[peer.name])
            place = bisect_left(self._ranks, rank)
            self._ranks.insert(place, rank)
            self.peers.insert(place, peer)
        known = {name: self.wrong.pop(name, None) for name in names}
        wrong = {name: words for name, words in part.wrong.items() if name in names}
        self.wrong |= wrong
        self.newly_wrong = {name: words for name, words in wrong.items() if known[name] != words}
        if part.own.name in names:
            self.own = part.own

    def _unlist(self, names: Iterable[str]) -> dict[Rank, Peer]:
        """Take Nodes out of the peers; return those that were among them."""
        found = {}
        for rank in (_rank(self._nodes[name]) for name in names if name in self._nodes):
            place = bisect_left(self._ranks, rank)
            if self._ranks[place : place + 1] == [rank]:
                found[self._ranks.pop(place)] = self.peers.pop(place)
        return found


def _basis(own: Peer, cluster: Sequence[str]) -> tuple[object, ...]:
    return own.addresses, own.pod_cidrs, own.site, own.behind_nat, own.external_addresses, tuple(cluster)


def _matters(old: Mapping[str, str], new: Mapping[str, str], readers: Iterable[Transport]) -> bool:
    """Whether a change of the own Node's annotations is a step of a swap, or of one that a transport may read."""
    keys = {key for key, _ in old.items() ^ new.items()}
    is_read = (each.own_annotations is None or not keys.isdisjoint(each.own_annotations) for each in readers)
    return bool(keys) and (ACCEPTS in keys or SENDS in keys or any(is_read))


def _rank(node: Object) -> Rank:
    return not view_of(node).live, *seniority(node)


def _trimmed(node: Object) -> Object:
    """Return what `resolve_peers` reads: the Node itself would stay in memory beside the informer's later version."""
    status = status_of(node)
    metadata = {field: node["metadata"].get(field) for field in ("name", "creationTimestamp", "annotations")}
    metadata["labels"] = {SITE: node["metadata"]["labels"][SITE]} if has_site_label(node) else None
    ready = [{"type": "Ready", "status": each.get("status")} for each in status.get("conditions") or () if each.get("type") == "Ready"]
    return {"metadata": metadata, "spec": node.get("spec"), "status": {"addresses": status.get("addresses"), "conditions": ready}}
