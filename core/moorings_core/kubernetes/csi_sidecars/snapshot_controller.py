"""The snapshot controller: the common lifecycle of VolumeSnapshots and VolumeGroupSnapshots, and of their contents.

    asked for, its claims bound > content > the driver takes it > content's status > status of what asked
    content made by hand, with a handle > bound to what it names
    what asked is deleted > its content, if its policy says so > the driver's own > what asked

A content with its finalizer is written before the driver is asked and stays until the driver has deleted: no crash leaks anything.
What is of one kind alone are its Steps. Source: external-snapshotter's API v1.
"""

import asyncio
import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Protocol

from moorings_core.base.component_helpers.csi_names import SNAPSHOT_TOPOLOGY
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Conflict
from moorings_core.ports.objects import Key, Object, Resource, annotations_of, key_of, name_of, spec_of, status_of, uid_of

from .driver_assignment import Assignment
from .finalizers import has, set_finalizers, with_, without
from .freshness import is_current
from .retry_triggers import is_retry_triggered

TOPOLOGY = SNAPSHOT_TOPOLOGY
SYNC_SECONDS = 600.0
READY_SECONDS = 1.0
LOOK_AGAIN = 2.0


@dataclass(frozen=True, slots=True)
class SnapshotKind:
    """What a kind calls its parts."""

    name: str
    reason: str
    """How reasons of its events begin"""
    asked: Resource
    content: Resource
    classes: Resource
    reference: str
    """The content's field that names what asked for it"""
    by_hand: str
    """The field of the source of what asks that names a content"""
    bound: str
    """The field of the status of what asks that names its content"""
    class_name: str
    content_finalizer: str
    finalizers: Sequence[str]
    """Ours on what asks; the last one goes with the object"""
    content_name: Callable[[Object], str]
    takes: Callable[[Driver], bool]
    """Whether a driver can make such ones"""


class SnapshotOperations(Protocol):
    """What a kind does by itself. All raise ApiError and CsiError, after which the step is tried again; delays are in seconds."""

    async def create(self, asked: Object) -> float | None:
        """Bring what asks for a new one a step on."""

    async def sync_status(self, asked: Object, content: Object) -> float | None:
        """Let what asked say what its content, which is this agent's, has come to."""

    async def protected(self, asked: Object) -> Object:
        """Return what asks with its finalizers."""

    async def has(self, driver: Driver, content: Object) -> bool:
        """Whether a driver has what a content made by hand names. Raises ValueError with what is wrong with the content's class."""

    def is_mine(self, asked: Object) -> bool:
        """Whether this agent may let go what has no content."""

    async def is_held(self, asked: Object) -> bool:
        """Whether something speaks against the deletion of what asked, for now."""

    async def before_content_deletion(self, asked: Object) -> None:
        """Do what comes before the end of the content of what asked."""

    async def after_content_deletion(self, asked: Object) -> None:
        """Do what comes after it."""

    async def sync_content(self, content: Object, driver: Driver) -> float | None:
        """Have a content's own made, or look at it, if it is not ready."""

    async def destroy(self, content: Object, driver: Driver) -> None:
        """Have the driver delete what a content stands for."""


class SnapshotController:
    """Walks the objects of one kind, and their contents, through their life."""

    def __init__(self, client: Client, reach: Assignment, events: EventRecorder, words: SnapshotKind, steps: SnapshotOperations) -> None:
        self._client, self._assignment, self._events, self._kind, self._operations = client, reach, events, words, steps
        self.asked, self.contents, self.classes = (Informer(client, each) for each in (words.asked, words.content, words.classes))
        self._asked_work: KeyedWorker[Key] = KeyedWorker(words.name, self._asked, patient=True)
        self._content_work: KeyedWorker[str] = KeyedWorker(f"{words.name} content", self._content, patient=True)

    async def run(self, *needed: Informer) -> None:
        """Work until cancelled, once those needed are there, too."""
        self.asked.on_change(self._asked_changed)
        self.contents.on_change(self._content_changed)
        informers = (self.classes, self.contents, self.asked)
        async with asyncio.TaskGroup() as tasks:
            for informer in informers:
                tasks.create_task(informer.run())
            for informer in (*informers, *needed):
                await informer.synced(SYNC_SECONDS)
            tasks.create_task(self._asked_work.run())
            tasks.create_task(self._content_work.run())

    def enqueue_all(self) -> None:
        """Work on everything that is there."""
        for asked in self.asked.items:
            self._asked_work.add(asked, mended=True)
        for content in self.contents.items:
            self._content_work.add(content.name, mended=True)

    def answers_for(self, content: Object) -> Driver | None:
        """Return the driver of a content if this agent is to work on it."""
        driver = self._assignment.driver(content["spec"]["driver"])
        if driver is None or not self._kind.takes(driver) or not self._assignment.leads(driver):
            return None
        place = annotations_of(content).get(TOPOLOGY)
        return driver if driver.is_central or place in (None, topology_annotation(driver)[TOPOLOGY]) else None

    def class_named(self, asked: Object, driver: Driver) -> Object | None:
        """Return the class that is named, if it is the driver's."""
        found = self.classes.get(asked["spec"][self._kind.class_name])
        return found if found is not None and found["driver"] == driver.name else None

    def class_of(self, named: Object) -> Object | None:
        """Return the class that a content, or what asks, names; None where it is not there or none is named."""
        return self.classes.get(named["spec"].get(self._kind.class_name) or "")

    async def with_class(self, asked: Object, chosen: Object) -> Object:
        """Return what asks with its class, which it may have left open."""
        if asked["spec"].get(self._kind.class_name):
            return asked
        return await self.patch(asked, {"spec": {self._kind.class_name: name_of(chosen)}})

    async def secured(self, content: Object) -> Object:
        """Return a content with the finalizer under which its end is ours."""
        finalizer = self._kind.content_finalizer
        return content if has(content, finalizer) else await self._set(self._kind.content, content, with_(content, finalizer))

    async def protected(self, asked: Object, *finalizers: str) -> Object:
        """Return what asks with finalizers."""
        for finalizer in finalizers:
            if not has(asked, finalizer):
                asked = await self._set(self._kind.asked, asked, with_(asked, finalizer))
        return asked

    async def update_status(self, asked: Object, wanted: Mapping[str, Any]) -> bool:
        """Write a status of what asked where it is another one; return whether it was."""
        known = status_of(asked)
        if all(known.get(k) == v for k, v in wanted.items()):
            return False
        await self.patch(asked, {"status": dict(wanted)}, "status")
        return True

    async def failed(self, asked: Object, reason: str, message: str) -> float:
        """Say in what asks why it comes to nothing; return when to look again."""
        if (status_of(asked).get("error") or {}).get("message") != message:
            await self.patch(asked, {"status": {"readyToUse": False, "error": {"message": message, "time": timestamps.now()}}}, "status")
            self._events.event(asked, "Warning", reason, message)
        return LOOK_AGAIN

    async def update_content_status(self, content: Object, status: Mapping[str, Any]) -> None:
        """Write a content's status, without an error unless there is one in it."""
        name = name_of(content)
        patch = {"status": {"error": None, **status}}
        await self._client.patch(self._kind.content, name, "", patch, type="merge", subresource="status")

    async def report_error(self, content: Object, reason: str, message: str, event: str = "") -> None:
        """Say what does not work; into the status only once, as each change of it brings the content back here at once."""
        self._events.event(content, "Warning", reason, event or message)
        if (status_of(content).get("error") or {}).get("message") != message:
            await self.update_content_status(content, {"readyToUse": False, "error": {"message": message, "time": timestamps.now()}})

    async def patch(self, asked: Object, patch: Object, subresource: str = "") -> Object:
        """Change part of what asks and return the whole."""
        metadata = asked["metadata"]
        place = (self._kind.asked, metadata["name"], metadata["namespace"], patch)
        return await self._client.patch(*place, type="merge", subresource=subresource)

    def _asked_changed(self, old: Object | None, new: Object | None) -> None:
        if new is not None:
            self._asked_work.add(key_of(new), mended=is_retry_triggered(old, new))
        bound = status_of(new or old or {}).get(self._kind.bound)
        if bound:
            self._content_work.add(bound)

    def _content_changed(self, old: Object | None, new: Object | None) -> None:
        reference = spec_of(new or old or {}).get(self._kind.reference) or {}
        self._asked_work.add(Key(reference.get("namespace", ""), reference.get("name", "")))
        if new is not None:
            self._content_work.add(name_of(new), mended=is_retry_triggered(old, new))

    async def _asked(self, key: Key) -> float | None:
        asked = self.asked.get(key.name, key.namespace)
        if asked is None:
            return None
        try:
            if "deletionTimestamp" in asked["metadata"]:
                return await self._let_go(asked)
            if asked["spec"]["source"].get(self._kind.by_hand):
                return await self._bind_made_by_hand(asked)
            return await self._operations.create(asked)
        except Conflict:
            return LOOK_AGAIN

    async def _bind_made_by_hand(self, asked: Object) -> float | None:
        words = self._kind
        content = self.contents.get(asked["spec"]["source"][words.by_hand])
        if content is None:
            return LOOK_AGAIN
        driver = self.answers_for(content)
        try:
            if driver is None or not await self._operations.has(driver, content):
                return None
        except ValueError as error:
            return await self.failed(asked, f"{words.reason}ContentCreationFailed", str(error))
        reference, metadata = content["spec"][words.reference], asked["metadata"]
        same = (reference.get("namespace"), reference.get("name")) == (metadata["namespace"], metadata["name"])
        if not same or reference.get("uid") not in (None, "", metadata["uid"]):
            text = f"{words.content.kind} [{name_of(content)}] is bound to a different {words.name}"
            return await self.failed(asked, f"{words.reason}ContentMisbound", text)
        asked = await self._operations.protected(asked)
        if not reference.get("uid"):
            bound = {"spec": {words.reference: {"uid": metadata["uid"]}}, "metadata": {"annotations": topology_annotation(driver)}}
            content = await self._client.patch(words.content, name_of(content), "", bound, type="merge")
        return await self._operations.sync_status(asked, content)

    async def _let_go(self, asked: Object) -> float | None:
        """What is deleted goes with its content, if its policy says so, once nothing speaks against that."""
        words = self._kind
        if not any(has(asked, finalizer) for finalizer in words.finalizers):
            return None
        content = self.contents.get(status_of(asked).get(words.bound) or words.content_name(asked))
        if content is not None and content["spec"][words.reference].get("uid") != uid_of(asked):
            content = None
        if self.answers_for(content) is None if content is not None else not self._operations.is_mine(asked):
            return None
        if await self._operations.is_held(asked):
            return LOOK_AGAIN
        await self._operations.before_content_deletion(asked)
        if content is not None and content["spec"]["deletionPolicy"] == "Delete":
            if "deletionTimestamp" not in content["metadata"]:
                await self._client.delete(words.content, name_of(content), uid=uid_of(content))
            return None  # its end brings what asked back here
        await self._operations.after_content_deletion(asked)
        await self._set(words.asked, asked, [f for f in asked["metadata"]["finalizers"] if f not in words.finalizers])
        return None

    async def _content(self, name: str) -> float | None:
        content = self.contents.get(name)
        driver = self.answers_for(content) if content is not None else None
        if content is None or driver is None:
            return None
        try:
            if "deletionTimestamp" in content["metadata"]:
                await self._end(content, driver)
                return None
            return None if status_of(content).get("readyToUse") else await self._operations.sync_content(content, driver)
        except Conflict:
            return LOOK_AGAIN

    async def _end(self, content: Object, driver: Driver) -> None:
        """Delete what a content stands for, if its policy says so, and let it go."""
        words = self._kind
        if not has(content, words.content_finalizer):
            return
        reference = content["spec"][words.reference]
        asked = self.asked.get(reference.get("name", ""), reference.get("namespace", ""))
        alive = asked is not None and uid_of(asked) == reference.get("uid")
        if alive and asked is not None and "deletionTimestamp" not in asked["metadata"]:
            return  # what asked for it goes first
        if content["spec"]["deletionPolicy"] == "Delete":
            if not await is_current(self._client, words.content, content):
                return
            await self._operations.destroy(content, driver)
        await self._set(words.content, content, without(content, words.content_finalizer))

    async def _set(self, resource: Resource, obj: Object, finalizers: Sequence[str]) -> Object:
        return await set_finalizers(self._client, resource, obj, list(finalizers))


def topology_annotation(driver: Driver) -> dict[str, str]:
    """Return the annotation that says where the driver is that has taken a snapshot."""
    return {} if driver.is_central else {TOPOLOGY: json.dumps(dict(sorted(driver.topology.items())))}
