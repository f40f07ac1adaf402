"""The nodes of which something counts for a cloud. Changes of many of them are taken in together."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Hashable, Mapping, Sequence

from moorings_cloud.excluded_nodes import is_excluded
from moorings_core.client.informer import Informer
from moorings_core.ports.objects import Object, is_deleting, name_of, status_of
from moorings_core.ports.ranges import routed_ranges

LONGEST = 10.0
"""Times the pause after the last change: how long the first change waits at most while others follow"""
Facts = Callable[[Object], Hashable]
"""Returns what counts of a node, None for one that does not count"""


def balanced_facts(provider: str) -> Facts:
    """Return what load balancers have to know of a node; None for nodes that they may not use.

    A node that is not Ready stays: the load balancer's own health checks are faster. Source: stableNodeSetPredicates of upstream.
    """

    def facts(node: Object) -> Hashable:
        metadata = node["metadata"]
        if is_excluded(node) or metadata.get("deletionTimestamp") or not is_of(node, provider):
            return None
        return metadata.get("uid"), node["spec"]["providerID"], _addresses(node)

    return facts


def routed_facts(provider: str) -> Facts:
    """Return what routes have to know of a node; None for nodes without a range of pod addresses."""

    def facts(node: Object) -> Hashable:
        spec = node["spec"]
        ranges = tuple(routed_ranges(node))
        if not ranges or is_deleting(node) or not is_of(node, provider):
            return None
        return node["metadata"].get("uid"), spec["providerID"], ranges, _addresses(node)

    return facts


def is_of(node: Object, provider: str) -> bool:
    """Whether a node is a machine of a provider: the scheme of its providerID is the provider's name."""
    return str(node["spec"].get("providerID") or "").startswith(f"{provider}://")


def _addresses(node: Object) -> tuple[tuple[str, str], ...]:
    addresses = status_of(node).get("addresses") or ()
    return tuple((each["type"], each["address"]) for each in addresses if each["type"] in ("InternalIP", "ExternalIP"))


class NodeSet:
    """Nodes that count, by an informer. `changed` is called once the changes of a moment have come to an end."""

    def __init__(self, nodes: Informer, facts: Facts, changed: Callable[[], None], pause: float) -> None:
        """pause: seconds without a further change after which `changed` is called."""
        self._facts, self._changed, self._pause = facts, changed, pause
        self._nodes: dict[str, Object] = {}
        self._timer: asyncio.TimerHandle | None = None
        self._latest = 0.0
        self._changes: set[str] = set()
        nodes.on_change(self._observe)

    @property
    def nodes(self) -> Sequence[Object]:
        """The nodes, by name."""
        return tuple(self._nodes[name] for name in sorted(self._nodes))

    def take_changes(self) -> Mapping[str, Object | None]:
        """Return by name the nodes that have changed since the last call, None for those that no longer count."""
        names, self._changes = self._changes, set()
        return {name: self._nodes.get(name) for name in sorted(names)}

    def _observe(self, old: Object | None, new: Object | None) -> None:
        before, after = (None if node is None else self._facts(node) for node in (old, new))
        if new is not None and after is not None:
            self._nodes[name_of(new)] = new
        elif old is not None:
            self._nodes.pop(name_of(old), None)
        if before != after:
            self._changes.update(name_of(node) for node in (old, new) if node is not None)
            self._wait()
        elif old and new and after is not None and old["metadata"].get("labels") != new["metadata"].get("labels"):
            self._changes.add(name_of(new))  # member lists may select by label, and follow with the next change

    def _wait(self) -> None:
        loop = asyncio.get_running_loop()
        if self._timer is None:
            self._latest = loop.time() + LONGEST * self._pause
        else:
            self._timer.cancel()
        self._timer = loop.call_at(min(loop.time() + self._pause, self._latest), self._settled)

    def _settled(self) -> None:
        self._timer = None
        self._changed()

    def close(self) -> None:
        """Call nothing for what has changed by now."""
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None
