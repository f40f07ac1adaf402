"""The peers of one node, kept as Nodes come and go: a change resolves only the Nodes whose claims overlap those that changed."""

from __future__ import annotations

import asyncio
from bisect import bisect_left
from collections.abc import Collection, Mapping, Sequence

from moorings_core.ports.network import Peer
from moorings_core.ports.objects import Object

from .network_swap_plan import view_of
from .peer_claims import Claims
from .peers import PeerView, facts, read, resolve_peers, seniority


class PeerCache:
    """What `resolve_peers` returns for all Nodes. It works beside the event loop: the first time takes longer the more there are."""

    def __init__(self, name: str, addresses: Sequence[str]) -> None:
        self._name, self._addresses = name, addresses
        self._table: _PeerTable | None = None
        self._changed: dict[str, Object | None] = {}

    def notes(self, old: Object | None, new: Object | None) -> bool:
        """Take a change of a Node in; return whether it matters to peers."""
        node = new or old
        if node is None or facts(old) == facts(new):
            return False
        self._changed[node["metadata"]["name"]] = new
        return True

    async def get(self, own: Object, nodes: Collection[Object], cluster: Sequence[str]) -> PeerView:
        """Return what holds now. nodes: all, own among them. Calls come one at a time."""
        table, self._table = self._table, None  # a cancelled call leaves its table to the thread
        changed, self._changed = self._changed, {}
        mine = read(own, self._addresses).peer
        basis = mine.addresses, mine.pod_cidrs, tuple(cluster)
        if table is None or table.basis != basis or table.count_after(changed) != len(nodes):
            table, changed = _PeerTable(mine, self._addresses, cluster), {node["metadata"]["name"]: node for node in nodes}
        if changed:
            await asyncio.to_thread(table.update, own, changed)
        self._table = table
        return table.view


class _PeerTable:
    """The outcome for each Node. basis: what every outcome depends on."""

    def __init__(self, own: Peer, addresses: Sequence[str], cluster: Sequence[str]) -> None:
        self.basis = own.addresses, own.pod_cidrs, tuple(cluster)
        self.view = PeerView(own, (), {})
        self._addresses, self._cluster = addresses, cluster
        self._nodes: dict[str, Object] = {}
        self._claims = Claims()
        self._ranks: list[tuple[bool, bool, str, str]] = []
        self._peers: list[Peer] = []

    def count_after(self, changed: Mapping[str, Object | None]) -> int:
        """Return the number of Nodes after a change: if the informer has another, a change was missed."""
        return len(self._nodes) + sum((node is not None) - (name in self._nodes) for name, node in changed.items())

    def update(self, own: Object, changed: Mapping[str, Object | None]) -> None:
        """Take in Nodes; None: deleted."""
        before = self._claims.connected(changed)
        for name, node in changed.items():
            self._replace(name, node)
        names = self._claims.connected(before)
        nodes = [self._nodes[name] for name in names if name in self._nodes]
        self._merge(names, resolve_peers(own, nodes, self._addresses, self._cluster))

    def _replace(self, name: str, node: Object | None) -> None:
        self._unlist(name)
        self._claims.remove(name)
        self._nodes.pop(name, None)
        if node is not None:
            self._nodes[name] = _trimmed(node)
            self._claims.add(read(node).peer)

    def _merge(self, names: set[str], part: PeerView) -> None:
        for name in names:
            self._unlist(name)
        for peer in part.peers:
            rank = _rank(self._nodes[peer.name])
            place = bisect_left(self._ranks, rank)
            self._ranks.insert(place, rank)
            self._peers.insert(place, peer)
        wrong = dict(self.view.wrong)
        for name in names:
            wrong.pop(name, None)
        wrong |= {name: words for name, words in part.wrong.items() if name in names}
        self.view = PeerView(part.own if part.own.name in names else self.view.own, tuple(self._peers), wrong)

    def _unlist(self, name: str) -> None:
        if name in self._nodes:
            rank = _rank(self._nodes[name])
            place = bisect_left(self._ranks, rank)
            if self._ranks[place : place + 1] == [rank]:
                del self._ranks[place], self._peers[place]


def _rank(node: Object) -> tuple[bool, bool, str, str]:
    return not view_of(node).live, *seniority(node)


def _trimmed(node: Object) -> Object:
    """Return what `resolve_peers` reads: the Node itself would stay in memory beside the informer's later version."""
    status = node.get("status") or {}
    metadata = {field: node["metadata"].get(field) for field in ("name", "creationTimestamp", "annotations")}
    ready = [{"type": "Ready", "status": each.get("status")} for each in status.get("conditions") or () if each.get("type") == "Ready"]
    return {"metadata": metadata, "spec": node.get("spec"), "status": {"addresses": status.get("addresses"), "conditions": ready}}
