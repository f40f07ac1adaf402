"""A node's CSI drivers, volumes and topology, as the cache has them: the basis of NodeRestriction's checks.

A node writes its own CSINode and most of its labels, so both only narrow what an honest node does. What a node cannot write are the
names of other nodes, StorageClasses, CSIDrivers and claims: the checks rest on those.
"""

from __future__ import annotations

import json
from base64 import b64decode
from collections.abc import Callable, Hashable, Iterable, Mapping
from dataclasses import dataclass
from functools import partial

from moorings_core.base.component_helpers import csi_secrets
from moorings_core.base.component_helpers.node_addresses import valid_internal_ips
from moorings_core.kubernetes.api.cache.collection import Change, Collection
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.ports.network import WIREGUARD_KEY
from moorings_core.ports.objects import Key, Object, annotations_of, key_of, spec_of, status_of

STORAGE = "storage.k8s.io"
SNAPSHOT = "snapshot.storage.k8s.io"
GROUP = "groupsnapshot.storage.k8s.io"
SELECTED_NODE = "volume.kubernetes.io/selected-node"
SIDECARS = "storage.moorings.dev/sidecars"
TOPOLOGY_ANNOTATION = "storage.moorings.dev/topology"
INTENT = "provisioning.moorings.dev/volume"
"""The finalizer of a claim whose volume an agent is making"""
SERVER_MANAGED_FIELDS = ("managedFields", "resourceVersion", "generation")


class Index:
    """Objects of one collection indexed by a value. It starts to follow the cache at the first lookup."""

    def __init__(self, cache: WatchCache, group: str, plural: str, keys: Callable[[Object], Iterable[Hashable]]) -> None:
        self._find, self._keys = partial(cache.collection, group, plural), keys
        self._collection = Collection()
        self._names: dict[Hashable, dict[Key, None]] = {}
        self._following = False

    def find(self, key: Hashable) -> list[Object]:
        """Return the objects with a value."""
        if not self._following:
            self._following, self._collection = True, self._find()
            for stored in self._collection.select():
                self._add(key_of(stored.object), stored.object)
            self._collection.listeners[self._change] = None
        found = (self._collection.get(name) for name in self._names.get(key, ()))
        return [stored.object for stored in found if stored is not None]

    def _add(self, name: Key, obj: Object) -> None:
        for key in self._keys(obj):
            self._names.setdefault(key, {})[name] = None

    def _change(self, change: Change) -> None:
        for key in self._keys(change.old.object) if change.old is not None else ():
            names = self._names.get(key, {})
            names.pop(change.key, None)
            if not names:
                self._names.pop(key, None)
        if change.new is not None:
            self._add(change.key, change.new.object)


def volume_handle(volume: Object) -> tuple[tuple[str, str], ...]:
    """Return the driver and the handle of a PersistentVolume, nothing for one of another kind."""
    source = volume["spec"].get("csi")
    return ((source.get("driver", ""), source.get("volumeHandle", "")),) if source else ()


def group_handle(content: Object) -> tuple[tuple[str, str], ...]:
    """Return the driver of the content of a group snapshot, and its handle there once the driver has taken it."""
    handle = status_of(content).get("volumeGroupSnapshotHandle")
    return ((content["spec"].get("driver", ""), handle),) if handle else ()


def wireguard_key(node: Object) -> bytes:
    """Return the public key of a Node, decoded: several texts stand for the same one. Empty without one."""
    try:
        return b64decode(((node.get("metadata") or {}).get("annotations") or {}).get(WIREGUARD_KEY) or "")
    except ValueError:
        return b""


def _tunnel_claims(node: Object) -> list[bytes | str]:
    key = wireguard_key(node)
    return [key, *valid_internal_ips(node)] if key else []


class NodeIndexes:
    """Indexes, so that no request of a node takes longer in a large cluster. One instance for a server."""

    def __init__(self, cache: WatchCache) -> None:
        def secret_of(kind: str) -> Callable[[Object], Iterable[Hashable]]:
            return lambda content: filter(None, [csi_secrets.for_deletion(kind, content)])

        contents, groups = (SNAPSHOT, "volumesnapshotcontents"), (GROUP, "volumegroupsnapshotcontents")
        self.volumes = Index(cache, "", "persistentvolumes", volume_handle)
        self.volumes_by_secret = Index(cache, "", "persistentvolumes", csi_secrets.secrets_of_volume)
        self.nodes_by_tunnel_claim = Index(cache, "", "nodes", _tunnel_claims)
        self.claims_by_node = Index(cache, "", "persistentvolumeclaims", _chosen_node)
        self.contents_by_secret = Index(cache, *contents, secret_of("VolumeSnapshotContent"))
        self.contents_by_class = Index(cache, *contents, lambda content: [content["spec"].get("volumeSnapshotClassName")])
        self.group_contents = Index(cache, *groups, group_handle)
        self.group_contents_by_secret = Index(cache, *groups, secret_of("VolumeGroupSnapshotContent"))


def _chosen_node(claim: Object) -> list[str]:
    node = annotations_of(claim).get(SELECTED_NODE)
    return [node] if node else []


@dataclass(frozen=True, slots=True)
class NodeView:
    """One node as the cache shows it."""

    cache: WatchCache
    node: str
    indexes: NodeIndexes

    def find(self, group: str, plural: str, name: str | None, namespace: str = "") -> Object:
        """Return an object, {} where there is none."""
        stored = self.cache.collection(group, plural).get(Key(namespace, name)) if name else None
        return {} if stored is None else stored.object

    def has_driver(self, driver: str) -> bool:
        """Whether a CSI driver is registered on the node."""
        spec = spec_of(self.find(STORAGE, "csinodes", self.node))
        return any(entry["name"] == driver for entry in spec.get("drivers") or ())

    def replaces_sidecars(self, driver: str) -> bool:
        """Whether the node's agent replaces the sidecar containers (provisioner, attacher, snapshotter) of a driver."""
        declared = self.find(STORAGE, "csidrivers", driver)
        own = ((declared.get("metadata") or {}).get("annotations") or {}).get(SIDECARS) == "own"
        return not own and self.has_driver(driver)

    def has(self, volume: Object) -> bool:
        """Whether a PersistentVolume can be on the node, as its node affinity says."""
        terms = ((volume["spec"].get("nodeAffinity") or {}).get("required") or {}).get("nodeSelectorTerms")
        return not terms or any(all(map(self._fits, term.get("matchExpressions") or ())) for term in terms)

    def is_in(self, place: str | None) -> bool:
        """Whether the node is in a topology, JSON of labels as agents note it on snapshots; without one every node is."""
        try:
            segments = json.loads(place or "{}")
        except ValueError:
            return False
        return isinstance(segments, Mapping) and all(self.is_at(str(key), [value]) for key, value in segments.items())

    def is_at(self, label: str, values: Iterable[object]) -> bool:
        """Whether the node has one of the values of a topology label; the name of another node is never its own."""
        wanted = list(values)
        if self.node in wanted:
            return True
        labels = (self.find("", "nodes", self.node).get("metadata") or {}).get("labels") or {}
        return labels.get(label) in wanted and not any(self.find("", "nodes", str(value)) for value in wanted)

    def has_content(self, content: Object) -> bool:
        """Whether the agent of the node acts for the content of a snapshot or of a group."""
        place = annotations_of(content).get(TOPOLOGY_ANNOTATION)
        return self.replaces_sidecars(content["spec"].get("driver", "")) and self.is_in(place)

    def _fits(self, expression: Object) -> bool:
        return self.is_at(expression["key"], expression.get("values") or ())


@dataclass(frozen=True, slots=True)
class MutableFields:
    """The fields of an object that a node may change; all others are immutable to it."""

    spec: tuple[str, ...] = ()
    status: tuple[str, ...] = ()
    annotations: tuple[str, ...] = ()
    finalizers: tuple[str, ...] = ()
    """Names; one that ends with "/" stands for all that begin with it"""

    def covers(self, new: Object, old: Object) -> bool:
        """Whether an update changes nothing else."""
        return self._others(new) == self._others(old)

    def _others(self, obj: Object) -> Object:
        metadata = {k: v for k, v in obj["metadata"].items() if k not in SERVER_MANAGED_FIELDS}
        annotations = {k: v for k, v in (metadata.get("annotations") or {}).items() if k not in self.annotations}
        finalizers = [f for f in metadata.get("finalizers") or () if not self._has(f)]
        rest = {k: v for k, v in obj.items() if k not in ("spec", "status")}
        rest["metadata"] = {**metadata, "annotations": annotations, "finalizers": finalizers}
        for part in ("spec", "status"):
            rest[part] = {k: v for k, v in (obj.get(part) or {}).items() if k not in getattr(self, part)}
        return rest

    def _has(self, finalizer: str) -> bool:
        return any(finalizer == own or (own.endswith("/") and finalizer.startswith(own)) for own in self.finalizers)
