"""The pods and namespaces of the cluster and the pods of this node, indexed by what policies select them with. Pure."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from itertools import chain

from moorings_core.base.scheme.selectors import LabelSelector, Requirement
from moorings_core.ports.objects import Key

from .model import Pod, Selector
from .peer_index import LabelIndex

PER_POD = frozenset({"statefulset.kubernetes.io/pod-name", "apps.kubernetes.io/pod-index", "batch.kubernetes.io/job-completion-index"})
"""Labels whose values are left out, as they would give each replica a group of its own"""
Labels = tuple[str, ...]
Values = tuple[str | None, ...]


@dataclass(frozen=True, slots=True)
class LocalPod:
    """A pod that is wired on this node; uid is what its runtime says."""

    uid: str
    addresses: tuple[str, ...]
    links: tuple[int, ...] = ()
    """The interface indexes of the node's ends"""


class LabelGroups:
    """The pods of a namespace in groups with the same labels: an index by label cannot find the pods that lack one. Pure.

    Pods by the keys of their labels, then by the values. A single pod is kept in a tuple, which is smaller.
    """

    def __init__(self) -> None:
        self._groups: dict[Labels, dict[Values, tuple[Key] | dict[Key, None]]] = {}
        self._count = 0

    def __len__(self) -> int:
        return self._count

    def add(self, pod: Key, labels: Mapping[str, str]) -> None:
        """Take in a pod that is not there."""
        keys, values = _group(labels)
        pods = self._groups.setdefault(keys, {}).get(values)
        if isinstance(pods, dict):
            pods[pod] = None
        else:
            self._groups[keys][values] = dict.fromkeys((*pods, pod)) if pods else (pod,)
        self._count += 1

    def remove(self, pod: Key, labels: Mapping[str, str]) -> None:
        """Take back `add`."""
        keys, values = _group(labels)
        pods = self._groups[keys][values]
        if isinstance(pods, dict) and len(pods) > 1:
            del pods[pod]
        elif len(self._groups[keys]) > 1:
            del self._groups[keys][values]
        else:
            del self._groups[keys]
        self._count -= 1

    def not_excluded(self, selector: LabelSelector) -> Iterator[Key]:
        """Yield at least the pods that meet a selector's requirements NotIn and DoesNotExist."""
        for keys, groups in self._groups.items():
            for values in _not_excluded(keys, groups, [each for each in selector.requirements if each.key in keys]):
                yield from groups[values]


def _not_excluded(keys: Labels, groups: Iterable[Values], requirements: list[Requirement]) -> Iterable[Values]:
    if any(each.operator == "DoesNotExist" for each in requirements):
        return ()
    for place, excluded in ((keys.index(each.key), each.values) for each in requirements if each.operator == "NotIn"):
        groups = [values for values in groups if values[place] not in excluded]
    return groups


def _group(labels: Mapping[str, str]) -> tuple[Labels, Values]:
    keys = tuple(sorted(labels))
    return keys, tuple(None if key in PER_POD else labels[key] for key in keys)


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
