"""A backup of the store, opened so that its objects can be read and edited without a server."""

from __future__ import annotations

import io
import uuid
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping

import orjson

from moorings_core.client.resources import CONFIG_MAPS, NAMESPACES
from moorings_core.config import cluster_map
from moorings_core.kubernetes.api.cache.watch_cache import put_record, store_key
from moorings_core.kubernetes.store import backup
from moorings_core.kubernetes.store.encryption import MARK, EncryptedStore
from moorings_core.kubernetes.store.verification import restored_in_memory
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.objects import Key, Object, Resource, annotations_of, key_of, uid_of
from moorings_core.ports.store import DeleteRecord, Operation
from moorings_core.swaps.choice import config_of

CLUSTER_FILE = Key(cluster_map.NAMESPACE, cluster_map.NAME)


class Archive:
    """Objects are edited in place. keys: the files of the server's directory pki."""

    def __init__(self, about: Object, store: EncryptedStore, values: Mapping[str, bytes], keys: dict[str, bytes]) -> None:
        self.time: str = about["time"]
        self.checksum: str = about["sha256"]
        self.keys = keys
        self._store = store
        self._values = values
        self._collections = defaultdict[str, dict[Key, Object]](dict)
        for place, value in values.items():
            obj = orjson.loads(value)
            self._collections[_prefix_of(place)][key_of(obj)] = obj

    @classmethod
    async def open(cls, content: bytes) -> Archive:
        """Raises StoreError."""
        about, events, keys = backup.read(io.BytesIO(content))
        encrypted = {_prefix_of(event.key) for event in events if event.value and event.value.startswith(MARK)}
        store = await restored_in_memory(about, events, keys, encrypted)
        records = (await store.list("")).records
        archive = cls(about, store, {record.key: record.value for record in records}, keys)
        if CLUSTER_FILE not in archive.by_key(CONFIG_MAPS):
            raise backup.BadBackup("the backup holds no cluster: it was created from a store other than the server's")
        return archive

    @property
    def uid(self) -> str:
        """The cluster's."""
        return uid_of(self.by_key(NAMESPACES)[Key("", "kube-system")])

    @property
    def cluster_file(self) -> Object:
        """The ConfigMap with the stored cluster file."""
        return self.by_key(CONFIG_MAPS)[CLUSTER_FILE]

    @property
    def config(self) -> ClusterConfig:
        """The stored cluster file, without its passwords. Raises ConfigError."""
        return config_of(self.cluster_file["data"][cluster_map.FILE])

    def by_key(self, resource: Resource) -> dict[Key, Object]:
        """Return the collection itself."""
        return self._collections[_prefix_of(store_key(resource.group, resource.plural, Key("", "")))]

    def all(self, resource: Resource) -> list[Object]:
        """Return the objects of a resource."""
        return list(self.by_key(resource).values())

    def everything(self) -> Iterator[tuple[Resource, Object]]:
        """Yield all objects with their resources."""
        for prefix, collection in self._collections.items():
            plural = prefix.split("/")[1]
            for key, obj in collection.items():
                group, _, version = obj.get("apiVersion", "").rpartition("/")
                yield Resource(group, version, plural, obj.get("kind", ""), bool(key.namespace)), obj

    def get(self, resource: Resource, name: str, namespace: str = "") -> Object | None:
        """Return an object if it exists."""
        return self.by_key(resource).get(Key(namespace, name))

    def add(self, resource: Resource, obj: Object) -> None:
        """Add an object with a new UID, in place of any of its name."""
        metadata = {"creationTimestamp": self.time, **obj["metadata"], "uid": str(uuid.uuid4())}
        self.by_key(resource)[key_of(obj)] = obj | {"apiVersion": resource.api_version, "kind": resource.kind, "metadata": metadata}

    def remove(self, resource: Resource, is_unwanted: Callable[[Object], object] = bool) -> list[Object]:
        """Remove and return some or all objects of a resource. No finalizer runs, so nothing that they stand for is deleted."""
        collection = self.by_key(resource)
        return [collection.pop(key_of(obj)) for obj in self.all(resource) if is_unwanted(obj)]

    async def content(self) -> bytes:
        """Return a backup with the edits. Objects that are unchanged keep their resource versions."""
        present = {
            f"{prefix}{key.namespace}/{key.name}": obj
            for prefix, collection in self._collections.items()
            for key, obj in collection.items()
        }
        edits: list[Operation] = [DeleteRecord(place) for place in self._values if place not in present]
        edits += [put_record(place, obj, None) for place, obj in present.items() if obj != orjson.loads(self._values.get(place, b"{}"))]
        await self._store.commit(edits)
        file = io.BytesIO()
        backup.write_with_keys(await self._store.inner.list(""), self.keys, file)
        return file.getvalue()


def remove_annotations(obj: Object, names: Iterable[str]) -> None:
    """Remove those that the object has."""
    for name in annotations_of(obj).keys() & names:
        del obj["metadata"]["annotations"][name]


def _prefix_of(place: str) -> str:
    group, plural, _ = place.split("/", 2)
    return f"{group}/{plural}/"
