"""Pods that wait for their PersistentVolumeClaims, before or after a node was selected, and what ends the wait. Pure.

After a node was selected, a wait ends when every claim is bound, when one was deleted, or when a provisioner has removed the selected node
because it could not provision there.
"""

from collections.abc import Iterable

from moorings_core.base.component_helpers.volume_marks import awaits_data
from moorings_core.ports.objects import Key, Object, status_of

from .volume_binding import is_bound, selected_node


class PodsWaitingForBinding:
    """Pods with a selected node that wait until their claims are bound."""

    def __init__(self) -> None:
        self._claims: dict[Key, set[Key]] = {}
        self._pods: dict[Key, dict[Key, str]] = {}

    def put(self, pod: Key, node: str, claims: Iterable[Key]) -> None:
        """Add a pod that waits for claims whose volumes are to be provisioned for a node."""
        self.drop(pod)
        self._claims[pod] = set(claims)
        for claim in self._claims[pod]:
            self._pods.setdefault(claim, {})[pod] = node

    def drop(self, pod: Key) -> None:
        """Forget a pod."""
        for claim in self._claims.pop(pod, ()):
            self._settle(claim, pod)

    def users(self, claim: Key) -> list[Key]:
        """Return the pods that wait for a claim."""
        return list(self._pods.get(claim, ()))

    def changed(self, claim: Key, old: Object | None, new: Object | None) -> list[Key]:
        """Handle a change of a claim; return the pods whose wait it ends."""
        ended = []
        for pod, node in list(self._pods.get(claim, {}).items()):
            if new is None or _is_given_back(old, new, node):
                self.drop(pod)
                ended.append(pod)
            elif _is_usable(new):
                self._settle(claim, pod)
                self._claims[pod].discard(claim)
                if not self._claims[pod]:
                    del self._claims[pod]
                    ended.append(pod)
        return ended

    def _settle(self, claim: Key, pod: Key) -> None:
        pods = self._pods[claim]
        del pods[pod]
        if not pods:
            del self._pods[claim]


class PodsWaitingForClaims:
    """Pods that can't be scheduled before a claim exists or is bound."""

    def __init__(self) -> None:
        self._pods: dict[Key, set[Key]] = {}

    def put(self, pod: Key, claim: Key) -> None:
        """Add a pod that waits for a claim."""
        self._pods.setdefault(claim, set()).add(pod)

    def drop(self, pod: Key, claims: Iterable[str]) -> None:
        """Remove a deleted pod; claims: the names of its own."""
        for claim in (Key(pod.namespace, name) for name in claims):
            waiting = self._pods.get(claim, set())
            waiting.discard(pod)
            if not waiting:
                self._pods.pop(claim, None)

    def changed(self, claim: Key, old: Object | None, new: Object | None) -> set[Key]:
        """Return the pods that can be scheduled now that the claim exists, is bound or has its data."""
        if new is None or (old is not None and _is_usable(old) == _is_usable(new) and awaits_data(old) == awaits_data(new)):
            return set()
        return self._pods.pop(claim, set())


def _is_usable(claim: Object) -> bool:
    """Whether a claim is bound, also by its status: nodes don't mount it before."""
    return is_bound(claim) and status_of(claim).get("phase") == "Bound"


def _is_given_back(old: Object | None, new: Object, node: str) -> bool:
    """Whether a claim's selected node was this one and was removed; a claim not yet seen with this node does not count."""
    return old is not None and selected_node(old) == node != selected_node(new)
