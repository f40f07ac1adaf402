"""The pods and namespaces of the cluster and the pods of this node, indexed by what policies select them with. Pure."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from itertools import chain

from moorings_core.ports.objects import Key

from .label_groups import LabelGroups
from .model import Pod, Selector
from .peer_index import LabelIndex


@dataclass(frozen=True, slots=True)
class LocalPod:
    """A pod that is wired on this node; uid is what its runtime says."""

    uid: str
    addresses: tuple[str, ...]
    links: tuple[int, ...] = ()
    """The interface indexes of the node's ends"""


class PodIndex:
    """Searches may return more pods than were asked for, never fewer."""

    def __init__(self) -> None:
        self.pods: dict[Key, Pod] = {}
        self.namespaces: dict[str, Mapping[str, str]] = {}
        self.local: dict[Key, LocalPod] = {}
        self._by_namespace: defaultdict[str, LabelGroups] = defaultdict(LabelGroups)
        self._pod_labels = LabelIndex[Key]()
        self._namespace_labels = LabelIndex[str]()
        self._ports = LabelIndex[Key]()

    def set_namespace(self, name: str, labels: Mapping[str, str] | None) -> None:
        """Store a namespace's labels; None: it is gone."""
        old = self.namespaces.pop(name, {})
        self._namespace_labels.replace(name, old.items(), (labels or {}).items())
        if labels is not None:
            self.namespaces[name] = labels

    def set_pod(self, key: Key, pod: Pod | None) -> None:
        """Store a pod that has changed; None: it is gone."""
        old = self.pods.get(key)
        self._pod_labels.replace(key, old.labels.items() if old else (), pod.labels.items() if pod else ())
        self._ports.replace(key, _port_names(old), _port_names(pod))
        mine = self._by_namespace[key.namespace]
        if old is not None:
            mine.remove(key, old.labels)
        if pod is None:
            del self.pods[key]
            if not mine:
                del self._by_namespace[key.namespace]
        else:
            self.pods[key] = pod
            mine.add(key, pod.labels)

    def wired(self, key: Key) -> Pod | None:
        """Return the pod that is wired on this node under a name, if the API has it. A later pod of the same name is another."""
        pod = self.pods.get(key)
        local = self.local.get(key)
        return pod if pod and local and (not local.uid or local.uid in pod.uids) else None

    def with_port(self, protocol: str, name: str) -> Iterable[Key]:
        """Return the pods that have a named port."""
        return self._ports.having(protocol, name)

    def selected_by(self, peer: Selector) -> Iterable[Key]:
        """Return the pods that a selector may match."""
        if peer.namespaces is None:
            return self.in_namespaces(peer, [peer.namespace])
        if not peer.namespaces:
            return self._narrowed(peer, self._by_namespace.values(), len(self.pods))
        names = self._namespace_labels.narrowed(peer.namespaces, self.namespaces, len(self.namespaces))
        return self.in_namespaces(peer, (name for name in names if peer.covers(name, self.namespaces[name])))

    def in_namespaces(self, peer: Selector, namespaces: Iterable[str]) -> Iterable[Key]:
        """Return the pods of some namespaces whose labels a selector may match."""
        within = [self._by_namespace[name] for name in namespaces if name in self._by_namespace]
        return self._narrowed(peer, within, sum(map(len, within)))

    def _narrowed(self, peer: Selector, within: Iterable[LabelGroups], count: int) -> Iterable[Key]:
        return self._pod_labels.narrowed(peer.pods, chain.from_iterable(each.not_excluded(peer.pods) for each in within), count)


def _port_names(pod: Pod | None) -> list[tuple[str, str]]:
    return [(port.protocol, port.name) for port in pod.ports] if pod else []
