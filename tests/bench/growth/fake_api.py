"""An API that is a dict of shared objects, so that 100,000 pods are there in a second. What it does is charged to no row."""

from __future__ import annotations

import asyncio
import itertools
from collections import defaultdict, deque
from collections.abc import AsyncIterator, Sequence

from moorings_core.base.values.quantity import to_milli
from moorings_core.client.resources import PODS, RESOURCE_QUOTAS
from moorings_core.ports.client import Create, Delete, ObjectList, Patch, WatchEvent, Write
from moorings_core.ports.errors import AlreadyExists, ApiError, Conflict, NotFound
from moorings_core.ports.objects import Key, Object, Resource, key_of
from tests.unit.controllers.simulator import merge

from . import cluster


class FakeApi:
    """A `ports.client.Client` as far as the rows need one. Pods go without grace; `changes` has what no cache has taken yet."""

    def __init__(self, size: cluster.Size) -> None:
        self.size, self.version = size, 1
        self.objects: dict[Resource, dict[Key, Object]] = defaultdict(dict)
        self.changes: deque[tuple[Resource, Object | None, Object | None]] = deque()
        self._watches: dict[Resource, list[asyncio.Queue[WatchEvent]]] = defaultdict(list)
        for resource, obj in cluster.objects(size):
            self.objects[resource][key_of(obj)] = obj

    def read(self, resource: Resource, name: str, namespace: str = cluster.NAMESPACE) -> Object:
        """Return an object. Raises NotFound."""
        found = self.objects[resource].get(Key(namespace if resource.namespaced else "", name))
        if found is None:
            raise NotFound(f"{resource.plural} {name} not found")
        return found

    def put(self, resource: Resource, obj: Object) -> Object:
        """Store an object under the next version."""
        self.version += 1
        new = {**obj, "metadata": {**obj["metadata"], "resourceVersion": str(self.version)}}
        if new["metadata"].get("deletionTimestamp") and not new["metadata"].get("finalizers"):
            self._tell(resource, "DELETED", self.objects[resource].pop(key_of(new)), None)
            return new
        old, self.objects[resource][key_of(new)] = self.objects[resource].get(key_of(new)), new
        self._tell(resource, "MODIFIED" if old else "ADDED", old, new)
        return new

    def change(self, resource: Resource, name: str, patch: Object, namespace: str = cluster.NAMESPACE) -> Object:
        """Apply a merge patch."""
        return self.put(resource, merge(self.read(resource, name, namespace), patch))

    def remove(self, resource: Resource, name: str, namespace: str = cluster.NAMESPACE) -> Object:
        """Delete an object, when its finalizers are gone."""
        return self.change(resource, name, {"metadata": {"deletionTimestamp": cluster.NOW}}, namespace)

    def _tell(self, resource: Resource, kind: str, old: Object | None, new: Object | None) -> None:
        self.changes.append((resource, old, new))
        for queue in self._watches[resource]:
            queue.put_nowait(WatchEvent(kind, new or old))

    def is_watched(self, resource: Resource) -> bool:
        """Whether a client has begun to watch."""
        return bool(self._watches[resource])

    async def create(self, resource: Resource, obj: Object, **_: object) -> Object:
        return self._create(resource, obj)

    async def patch(self, resource: Resource, name: str, namespace: str, patch: Object, **_: object) -> Object:
        return self.change(resource, name, patch, namespace)

    async def get(self, resource: Resource, name: str, namespace: str = "", **_: object) -> Object:
        return self.read(resource, name, namespace)

    async def list(self, resource: Resource, namespace: str = "", **_: object) -> ObjectList:
        return ObjectList([obj for key, obj in self.objects[resource].items() if namespace in ("", key.namespace)], str(self.version))

    async def watch(self, resource: Resource, namespace: str = "", **_: object) -> AsyncIterator[WatchEvent]:
        queue: asyncio.Queue[WatchEvent] = asyncio.Queue()
        self._watches[resource].append(queue)
        while True:
            yield await queue.get()

    async def commit(self, writes: Sequence[Write]) -> Sequence[Object | ApiError]:
        answers: list[Object | ApiError] = []
        for write in writes:
            try:
                answers.append(self._write(write))
            except ApiError as error:
                answers.append(error)
        return answers

    def _write(self, write: Write) -> Object:
        if isinstance(write, Delete):
            return self.remove(write.resource, write.name, write.namespace)
        if isinstance(write, Patch):
            return self.change(write.resource, write.name, write.patch, write.namespace)
        metadata = write.object["metadata"]
        if isinstance(write, Create) and write.subresource == "binding":
            return self.change(PODS, write.name, {"spec": {"nodeName": write.object["target"]["name"]}})
        if isinstance(write, Create):
            return self._create(write.resource, write.object)
        stored = self.read(write.resource, metadata["name"], metadata.get("namespace", ""))
        if metadata.get("resourceVersion") not in (None, stored["metadata"]["resourceVersion"]):
            raise Conflict("the object has been modified")
        return self.put(write.resource, write.object)

    def _create(self, resource: Resource, obj: Object) -> Object:
        metadata = obj["metadata"]
        name = metadata.get("name") or f"{metadata['generateName']}x{self.version}"
        own = {"name": name, "uid": f"uid-{self.version}", "creationTimestamp": cluster.NOW, "generation": 1}
        new = {**obj, "metadata": metadata | own}
        if key_of(new) in self.objects[resource]:
            raise AlreadyExists(f"{name} exists")
        stored = self.put(resource, new)
        if resource == PODS:
            self._charge()
        return stored

    def admit(self, pod: Object) -> None:
        """Store a pod as it is, and charge it."""
        self.put(PODS, pod)
        self._charge()

    def _charge(self) -> None:
        """Admission charges a quota in the commit of the pod."""
        used = self.read(RESOURCE_QUOTAS, "all")["status"]["used"]
        more = {"pods": str(to_milli(used["pods"]) // 1000 + 1), "requests.cpu": f"{to_milli(used['requests.cpu']) + 100}m"}
        self.change(RESOURCE_QUOTAS, "all", {"status": {"used": more}})

    def newest(self, resource: Resource, most: int) -> Sequence[Object]:
        """Return the objects that were created last."""
        return [*itertools.islice(reversed(self.objects[resource].values()), most)]
