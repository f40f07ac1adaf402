"""What keeps nodes reachable while they use different transports: the pure decisions of each node.

The swap controller orders the stages of a swap. These rules cover the nodes that it does not lead: nodes that join or return, and
all nodes after an edit of the cluster file.

Every node announces in its Node object what it accepts (`network-accepts`) and what it may be sending by (`network-sends`). Two rules
keep them together, whatever the order of events and however old each node's view of the others is:

- announce first, act on a view that has the announcement in it: a node sends by a transport only after it has announced so and
  then still sees every live node accept it; it drops a transport only after it has announced that and then sees nobody who
  sends by it. The API orders all writes and a view is a prefix of that order, so of two conflicting steps one sees the other.
- accept before announcing acceptance.

Both functions are pure, the goal on a given view and the one step that is safe now; `transport_keeper` carries out the steps.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache

from moorings_core.ports.network import ACCEPTS, SENDS
from moorings_core.ports.objects import Object, status_of


@dataclass(frozen=True, slots=True)
class NodeView:
    """What a node has announced. live: its agent is running, so that what it announces is going to be kept."""

    name: str
    live: bool = True
    accepts: frozenset[str] = frozenset()
    sends: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class SwapTarget:
    """Where this node should be going: what to take in, and what to send by ("" while nothing is safe)."""

    accept: frozenset[str]
    send: str


@dataclass(frozen=True, slots=True)
class SwapStep:
    """What is to be done now, in this order; "" and empty sets are nothing to do.

    accept, withdraw: transports; send: the transport to carry by; announce_*: what the Node has to say afterwards.
    """

    accept: frozenset[str] = frozenset()
    send: str = ""
    withdraw: frozenset[str] = frozenset()
    announce_accepts: frozenset[str] = frozenset()
    announce_sends: frozenset[str] = frozenset()


@dataclass(slots=True)
class TransportState:
    """What this node really does. accepts ⊇ what it announces."""

    accepts: set[str] = field(default_factory=set)
    sends: str = ""


class Announcements:
    """The distinct views of all Nodes, kept as they change: a step depends on what is announced, not by how many."""

    def __init__(self) -> None:
        self._counts: Counter[NodeView] = Counter()

    def note(self, old: Object | None, new: Object | None) -> None:
        """Take a change of a Node in."""
        before, after = (None if node is None else view_of(node) for node in (old, new))
        if before == after:
            return
        if before is not None:
            self._counts -= Counter([replace(before, name="")])
        if after is not None:
            self._counts[replace(after, name="")] += 1

    def views(self, own: Object | None) -> list[NodeView]:
        """Return the own Node's view, and each distinct one without a name."""
        return [*([view_of(own)] if own else []), *self._counts]


class FirstLiveNode:
    """Knows whether a node is the first live one by name, from counts that are kept as Nodes change."""

    def __init__(self, name: str) -> None:
        self._name, self._live = name, Counter[str]()

    def note(self, old: Object | None, new: Object | None) -> None:
        """Take a change of a Node in."""
        for node, step in ((old, -1), (new, 1)):
            if node is not None and (view := view_of(node)).live:
                self._live["before" if view.name < self._name else "own" if view.name == self._name else "after"] += step

    def is_own(self) -> bool:
        """Whether it is the first, or none is live."""
        return not self._live["before"] and bool(self._live["own"] or not self._live["after"])


def swap_target(desired: str, nodes: Sequence[NodeView], self_name: str, now: str = "") -> SwapTarget:
    """Return where node self_name should be going. Pure.

    It accepts the desired transport and every one that any node may be sending by (a node whose agent is dead may still
    forward). It sends by the desired one once every live node accepts it; until then by what it sends by `now`; a node that
    sends by nothing yet takes any that all participants accept, preferably one that is in use.
    """
    accept = frozenset({desired}).union(*(node.sends for node in nodes))
    common = _accepted_by_all(_participants(nodes, self_name))
    if desired in common:
        return SwapTarget(accept, desired)
    if now:
        return SwapTarget(accept, now)
    mine = next((node.sends for node in nodes if node.name == self_name), frozenset())
    in_use = frozenset[str]().union(*(node.sends for node in nodes))
    choices = sorted(mine & common) or sorted(in_use & common) or sorted(accept & common)
    return SwapTarget(accept, choices[0] if choices else "")


def next_step(
    desired: str, nodes: Sequence[NodeView], self_name: str, actual: TransportState, standby: Iterable[str] = (), *, insists: bool = False
) -> SwapStep:
    """Return what is safe to do on this view, which must contain everything that this node has announced. Pure.

    insists: the desired transport encrypts. A node that sends by no other one then takes it whatever its peers accept: else one
    Node without it would have every node that starts fall back on clear text. It also stops accepting what only dead nodes send by,
    and once it accepts nothing else, only `standby` changes that: else any one Node could reopen all others to clear text.
    """
    mine = next((node for node in nodes if node.name == self_name), NodeView(self_name))
    goal = swap_target(desired, nodes, self_name, actual.sends)
    usable = _accepted_by_all(_participants(nodes, self_name))
    if insists and mine.sends | {actual.sends} <= {desired, ""}:
        usable = mine.accepts & {desired}
        is_sealed = mine.accepts == mine.sends == actual.accepts == {desired}
        senders = () if is_sealed else (node.sends for node in nodes if node.live)
        goal = SwapTarget(frozenset({desired}).union(*senders), desired if usable or mine.sends else actual.sends)
    goal = replace(goal, accept=goal.accept.union(standby))
    unwanted = frozenset(actual.accepts) - goal.accept
    sends = frozenset(filter(None, (actual.sends, goal.send)))
    send = goal.send if goal.send in mine.sends and goal.send in usable else ""
    if send or goal.send == actual.sends:
        sends = frozenset(filter(None, (goal.send,)))
    elif not actual.sends:
        sends |= mine.sends  # after a restart: what the kernel still does is one of these
    return SwapStep(
        accept=goal.accept - frozenset(actual.accepts),
        send=send if send != actual.sends else "",
        withdraw=unwanted - mine.accepts,
        announce_accepts=goal.accept,
        announce_sends=sends,
    )


def _participants(nodes: Sequence[NodeView], self_name: str) -> list[NodeView]:
    """Return the nodes that are waited for. One that accepts nothing may never run moorings, and has no traffic to lose."""
    return [node for node in nodes if node.accepts or node.name == self_name]


def _accepted_by_all(nodes: Sequence[NodeView]) -> frozenset[str]:
    live = [node.accepts for node in nodes if node.live]
    return frozenset.intersection(*live) if live else frozenset()


def view_of(node: Object) -> NodeView:
    """Return what a Node object announces. Pure.

    A node counts as live unless its Ready condition is Unknown (its lease ran out). One that is not ready and has announced
    nothing has no pods that could be reached.
    """
    metadata = node["metadata"]
    annotations = metadata.get("annotations") or {}
    conditions = status_of(node).get("conditions") or []
    ready = next((str(c.get("status")) for c in conditions if c.get("type") == "Ready"), "False")
    announced = ACCEPTS in annotations
    live = ready == "True" or (ready == "False" and announced)
    return NodeView(metadata["name"], live, listed(annotations.get(ACCEPTS)), listed(annotations.get(SENDS)))


@lru_cache(16)  # every agent reads the same few values at each change of a Node
def listed(text: str | None) -> frozenset[str]:
    """Return the names in a comma-separated annotation."""
    return frozenset(part.strip() for part in (text or "").split(",") if part.strip())


def joined(names: Iterable[str]) -> str:
    """Return names as an annotation's value."""
    return ",".join(sorted(names))
