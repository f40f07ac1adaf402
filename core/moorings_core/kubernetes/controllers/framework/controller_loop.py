"""The control loop of one controller: takes keys, reconciles them, and commits the intents of many keys at once.

A reconcile begins on the event loop, and most end there. When it reads a large object or many, its `View` raises `ReadsLargeObject`, and
it is run again from its start in a worker thread: it is pure. Caches may change meanwhile, as upstream's listers do under a reconcile;
the change brings the key back into the queue.
"""

import asyncio
import json
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Protocol

from moorings_core.base.log import get_logger
from moorings_core.base.monitoring.metrics import register_source
from moorings_core.base.time_slice import TimeSlice
from moorings_core.client.events import EventType
from moorings_core.client.large_objects import run_in_worker_thread
from moorings_core.ports import timestamps
from moorings_core.ports.client import Client, Create, Delete, Write
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Key, Object, Resource

from .cache import Answer, Cache, View
from .intents import Controller, PendingEvent, Result, Watch, WorkKey
from .key_mapper import KeyMapper
from .offload import Locks, ReadsLargeObject
from .reads import RawRead, Read, TrialClient, TrialCreate
from .workqueue import WorkQueue

log = get_logger(__name__)
KEYS_A_TICK = 256
MAX_READ_ROUNDS = 4
MAX_CONCURRENT_READS = 200


class Recorder(Protocol):
    """What is used of `client.events.EventRecorder`."""

    def event(self, obj: Object, type: EventType, reason: str, message: str) -> None:
        """Note an event."""


@dataclass
class Batch:
    """What one tick is going to do: keys in hand, and the intents of each."""

    keys: list[WorkKey] = field(default_factory=list)
    results: list[tuple[WorkKey, Result]] = field(default_factory=list)
    asking: list[tuple[WorkKey, Result]] = field(default_factory=list)
    answers: dict[WorkKey, dict[Read, Answer]] = field(default_factory=dict)
    """what each key was answered so far"""
    large: list[WorkKey] = field(default_factory=list)
    """those to be reconciled in a worker thread"""


class ControllerLoop:
    """Runs one controller. `plan` is synchronous and `apply` does all I/O, so that a simulator can step between them."""

    def __init__(
        self,
        controller: Controller,
        caches: Mapping[Resource, Cache],
        client: Client,
        recorder: Recorder,
        *,
        clock: Callable[[], float] = time.monotonic,
        now: Callable[[], datetime] = lambda: datetime.now(UTC),
    ) -> None:
        self.controller, self._caches, self._client, self._recorder = controller, caches, client, recorder
        self._now = now
        self.queue = WorkQueue(clock, controller.name)
        self._clock = clock
        self._errors: dict[WorkKey, Sequence[ApiError]] = {}
        for watch in controller.watches():
            self._index(watch)
        self._subscribed = False

    def subscribe(self) -> None:
        """Begin to turn changes into keys; call when the caches are filled, so that mappings see all of them."""
        if self._subscribed:
            return
        self._subscribed = True
        for watch in self.controller.watches():
            self._subscribe(watch)

    def watch(self, watch: Watch) -> None:
        """Read one more collection, whose cache is among the loop's by now."""
        self._index(watch)
        self._subscribe(watch)

    def _index(self, watch: Watch) -> None:
        for name, function in watch.indexes.items():
            self._caches[watch.resource].add_index(name, function)

    def _subscribe(self, watch: Watch) -> None:
        self._caches[watch.resource].on_change(KeyMapper(watch, self._caches, self.queue, self.controller.name).changed)

    async def _subscribe_in_slices(self) -> None:
        """As `subscribe`, but lets other tasks run: the caches may hold 100,000 pods."""
        self._subscribed, time_slice = True, TimeSlice()
        for watch in self.controller.watches():
            cache, mapper = self._caches[watch.resource], KeyMapper(watch, self._caches, self.queue, self.controller.name)
            cache.on_change(mapper.changed, known=False)
            for obj in cache.latest():
                mapper.changed(None, obj)
                await time_slice.maybe_yield()

    async def run(self) -> None:
        """Work until cancelled. A key that fails, however it fails, is tried again later and stops no other."""
        if not self._subscribed:
            await self._subscribe_in_slices()
        with register_source(self.queue.samples):
            while True:
                await self.queue.wait()
                await self.apply(self.plan())
                await asyncio.sleep(0)

    def plan(self, most: int = KEYS_A_TICK) -> Batch:
        """Take keys and reconcile them, for one time slice at most. The batch is empty only if no key was due."""
        batch, time_slice = Batch(), TimeSlice()
        for cache in self._caches.values():
            cache.expire()
        while len(batch.keys) < most and not (batch.keys and time_slice.is_over()):
            taken = self.queue.take(1)
            if not taken:
                break
            batch.keys.extend(taken)
            self._reconcile(batch, taken[0])
        return batch

    async def apply(self, batch: Batch) -> None:
        """Ask what is asked, commit what is wanted, take the answers in and give the keys back."""
        try:
            await self._reconcile_large(batch)
            for _ in range(MAX_READ_ROUNDS):
                if not batch.asking:
                    break
                await self._ask(batch)
                await self._reconcile_large(batch)
            for key, _ in batch.asking:
                log.error(
                    "reconcile failed: too many rounds of live reads",
                    controller=self.controller.name,
                    key="/".join(key),
                    retry=self.queue.retry(key),
                )
            await self._commit(batch)
        except Exception:
            log.exception("batch failed, retrying", controller=self.controller.name)
            for key in batch.keys:
                self._errors.pop(key, None)  # they are of the write before
                self.queue.retry(key)
        finally:
            for key in batch.keys:
                self.queue.done(key)

    def _reconcile(self, batch: Batch, key: WorkKey) -> None:
        try:
            _sort(batch, key, self._result(batch, key, on_loop=True))
        except ReadsLargeObject:
            batch.large.append(key)
        except Exception:
            self._failed(key)

    async def _reconcile_large(self, batch: Batch) -> None:
        """Reconcile what reads large objects, one key after the other: a controller need not expect two at a time."""
        large, batch.large = batch.large, []
        for key in large:
            try:
                _sort(batch, key, await run_in_worker_thread(self._result, batch, key, on_loop=False))
            except Exception:
                self._failed(key)

    def _result(self, batch: Batch, key: WorkKey, *, on_loop: bool) -> Result:
        with Locks() as locks:
            view = View(self._caches, batch.answers.get(key, {}), self._errors.get(key, ()), on_loop, locks)
            return self.controller.reconcile(key, view, self._now())

    def _failed(self, key: WorkKey) -> None:
        delay = self.queue.retry(key)
        log.exception("reconcile failed, retrying", controller=self.controller.name, key="/".join(key), retry=delay)

    async def _ask(self, batch: Batch) -> None:
        asking, batch.asking = batch.asking, []
        many = sum(len(result.reads) for _, result in asking) > MAX_CONCURRENT_READS * 10  # an object may name 40,000 owners
        questions = await run_in_worker_thread(_distinct, asking) if many else _distinct(asking)
        answers: dict[Read, Answer] = {}
        for start in range(0, len(questions), MAX_CONCURRENT_READS):
            part = questions[start : start + MAX_CONCURRENT_READS]
            answers |= zip(part, await asyncio.gather(*map(self._answer, part)), strict=True)
        for key, result in asking:
            known = batch.answers.setdefault(key, {})
            if many:
                await run_in_worker_thread(_take_in, known, result, answers)
            else:
                _take_in(known, result, answers)
            self._reconcile(batch, key)

    async def _answer(self, question: Read) -> Answer:
        try:
            if isinstance(question, RawRead):
                return await self._client.document(question.path, dict(question.query))
            if isinstance(question, TrialCreate):
                assert isinstance(self._client, TrialClient)
                return await self._client.try_create(question.resource, json.loads(question.body))
            if question.name:
                return await self._client.get(question.resource, question.name, question.namespace, subresource=question.subresource)
            return await self._client.list(question.resource, question.namespace, limit=0 if question.whole else 500)
        except ApiError as error:
            return error

    async def _commit(self, batch: Batch) -> None:
        flat = [(key, intent) for key, result in batch.results for intent in result.intents]
        answers = await self._client.commit([intent.write for _, intent in flat]) if flat else []
        failed: dict[WorkKey, list[ApiError]] = {}
        time_slice = TimeSlice()
        for (key, intent), answer in zip(flat, answers, strict=True):
            await time_slice.maybe_yield()
            if isinstance(answer, ApiError) and answer.is_namespace_terminating:
                continue  # nothing is made there any more; the namespace's deletion takes the rest
            if isinstance(answer, ApiError) and not isinstance(answer, intent.ignored_errors):
                failed.setdefault(key, []).append(answer)
                self._tell(intent.failed, error=str(answer))
            elif not isinstance(answer, ApiError):
                self._assume(intent.write, answer)
                self._tell(intent.done, name=str(answer.get("metadata", {}).get("name", "")))
        for key, result in batch.results:
            self._finish(key, result, failed.get(key, ()))

    def _finish(self, key: WorkKey, result: Result, errors: Sequence[ApiError]) -> None:
        for note in result.events:
            self._tell(note)
        if errors:
            self._errors[key] = errors
            delay = self.queue.retry(key)
            words = "; ".join(sorted({str(error) for error in errors}))
            log.debug("writes failed, retrying", controller=self.controller.name, key="/".join(key), error=words, retry=delay)
            return
        self._errors.pop(key, None)
        self.queue.forget(key)
        if result.intents and all(getattr(each.write, "subresource", "") == "status" for each in result.intents):
            self.queue.charge(key)  # else the owner of thousands of pods would write its counts for each of them
        if result.requeue_after is not None:
            self.queue.add_after(key, max(result.requeue_after, 0.001))

    def _assume(self, write: Write, answer: Object) -> None:
        """Take our own write in. Answers that are not the object itself (a Binding, a Scale) are left to the informer."""
        cache = self._caches.get(write.resource)
        if cache is None:
            return
        if isinstance(write, Delete):
            if answer.get("metadata", {}).get("deletionGracePeriodSeconds"):  # the object as it is stored now
                cache.assume(answer)
            when = timestamps.stamp(self._now())
            cache.assume_deleted(Key(write.namespace, write.name), write.uid, when)
            return
        other = isinstance(write, Create) and write.subresource
        if not other and answer.get("kind", write.resource.kind) == write.resource.kind and answer.get("metadata", {}).get("uid"):
            cache.assume(answer)

    def _tell(self, note: PendingEvent | None, **words: str) -> None:
        if note is not None:
            message = note.message
            for word, value in words.items():
                message = message.replace(f"{{{word}}}", value)
            self._recorder.event(note.about, note.type, note.reason, message)


def _sort(batch: Batch, key: WorkKey, result: Result) -> None:
    (batch.asking if result.reads else batch.results).append((key, result))


def _distinct(asking: Sequence[tuple[WorkKey, Result]]) -> list[Read]:
    return list({question: None for _, result in asking for question in result.reads})


def _take_in(known: dict[Read, Answer], result: Result, answers: Mapping[Read, Answer]) -> None:
    known |= {question: answers[question] for question in result.reads}
