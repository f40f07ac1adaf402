"""Flow control: admits requests by the stored FlowSchemas and PriorityLevelConfigurations.

A request of a known client costs a look-up and two additions. Watches hold a seat only until they start; streams of pods and proxied
requests none. Components in this process bypass flow control.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from types import MappingProxyType
from weakref import WeakValueDictionary

from prometheus_client import CollectorRegistry, Counter, Gauge, Histogram
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from moorings_core.base.bounded_cache import BoundedCache
from moorings_core.base.log import get_logger
from moorings_core.kubernetes.api.cache.collection import Change
from moorings_core.kubernetes.api.cache.watch_cache import WatchCache
from moorings_core.kubernetes.api.collectors import LabelledHistogram
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.api.requests.request_info import RequestInfo
from moorings_core.ports.errors import TooManyRequests
from moorings_core.ports.objects import Object, name_of, uid_of

from . import work_estimates
from .bootstrap_config import GROUP
from .borrowing import PERIOD, Bounds, bounds, initial_limit
from .borrowing import limits as borrowed
from .fair_queuing import Limits, PriorityLevel, Queue, QueueFull
from .flow_schema_matching import RequestDigest, flow_of, matches, order
from .watch_tracker import WatchTracker

log = get_logger(__name__)
SEATS = 600
"""Concurrent requests: upstream's 400 reads and 200 writes"""
WAIT_SECONDS = 15.0
REMEMBERED = 10_000
LONG_RUNNING = ("exec", "attach", "portforward", "proxy", "log")
SCHEMA_HEADER = "X-Kubernetes-PF-FlowSchema-UID"
LEVEL_HEADER = "X-Kubernetes-PF-PriorityLevel-UID"
LABELS = ("priority_level", "flow_schema")
PREFIX = "apiserver_flowcontrol_"
Names = tuple[str, str]
NO_QUERY: Mapping[str, str] = MappingProxyType({})


@dataclass(slots=True)
class SchemaCounts:
    """Counts of one schema: requests dispatched, executing and waiting."""

    count: int = 0
    executing: int = 0
    waiting: int = 0

    def count_dispatched(self) -> None:
        """Count a dispatched request."""
        self.count += 1
        self.executing += 1


@dataclass(slots=True)
class Flow:
    """The schema and the level of similar requests, with the response headers that name them."""

    level: PriorityLevel
    hash: int
    headers: Mapping[str, str]
    dispatched: SchemaCounts
    names: Names
    most: int = 1
    """Seats that one request may take"""


@dataclass(slots=True)
class Seat:
    """The seats of a request; call `leave` when it is done."""

    flow: Flow | None = None
    queue: Queue | None = None
    since: float = 0.0
    width: int = 1
    headers: Mapping[str, str] = field(default_factory=dict)
    latency: float = 0.0
    """Seconds for which the seats stay in use after the request, for the work that it causes"""

    def leave(self) -> None:
        """Release the seats, after the latency."""
        if self.latency:
            seat, self.flow = replace(self, latency=0.0), None
            asyncio.get_running_loop().call_later(self.latency, seat.leave)
            return
        if self.flow is not None:
            seconds = time.monotonic() - self.since if self.queue is not None else 0.0
            self.flow.level.leave(self.queue, seconds, self.width)
            self.flow.dispatched.executing -= 1
            self.flow = None


NO_SEAT = Seat()
"""For exempt requests: leaving it does nothing"""


class DispatchedRequests(Collector):
    """Counts requests by level and schema in plain numbers, as `metrics.Requests` does, since each request is counted."""

    def __init__(self) -> None:
        self._tallies: dict[Names, SchemaCounts] = {}

    def of(self, names: Names) -> SchemaCounts:
        """Return the counts of a schema; names: the level's and the schema's."""
        return self._tallies.setdefault(names, SchemaCounts())

    def collect(self) -> Iterator[Metric]:
        """Yield the families."""
        family = CounterMetricFamily(f"{PREFIX}dispatched_requests", "Requests let in", labels=LABELS)
        executing = GaugeMetricFamily(f"{PREFIX}current_executing_requests", "Requests that execute", labels=LABELS)
        waiting = GaugeMetricFamily(f"{PREFIX}current_inqueue_requests", "Requests that wait", labels=LABELS)
        for names, tally in self._tallies.items():
            family.add_metric(names, tally.count)
            executing.add_metric(names, tally.executing)
            waiting.add_metric(names, tally.waiting)
        yield from (family, executing, waiting)


class FlowMetrics:
    """Metrics of flow control under upstream's names."""

    def __init__(self, registry: CollectorRegistry, levels: Mapping[str, PriorityLevel], nominal: Mapping[str, Bounds]) -> None:
        self.dispatched = DispatchedRequests()
        registry.register(self.dispatched)
        self.rejected = Counter(f"{PREFIX}rejected_requests", "Requests refused", (*LABELS, "reason"), registry=registry)
        self.waited = Histogram(f"{PREFIX}request_wait_duration_seconds", "Time in queues", (*LABELS, "execute"), registry=registry)
        self.woken = LabelledHistogram(f"{PREFIX}watch_count_samples", "Watches to notify of a write", LABELS, (0, 1, 10, 100, 1000, 10000))
        registry.register(self.woken)
        self._levels, self._bounds = levels, nominal
        self._executing, self._queued, self._limit, self._nominal, self._lower, self._upper = (
            Gauge(f"{PREFIX}{name}", text, ("priority_level",), registry=registry)
            for name, text in (
                ("current_executing_seats", "Seats taken"),
                ("current_inqueue_seats", "Seats waited for"),
                ("current_limit_seats", "Current limit of seats"),
                ("nominal_limit_seats", "Seats by configuration"),
                ("lower_limit_seats", "Least seats, with all lendable ones lent"),
                ("upper_limit_seats", "Most seats, with all that can be borrowed"),
            )
        )

    def look(self) -> None:
        """Update the gauges from the levels' state, before they are read."""
        for name, level in self._levels.items():
            self._executing.labels(name).set(level.executing)
            self._queued.labels(name).set(level.queued)
            self._limit.labels(name).set(level.limits.seats or 0)
            if (known := self._bounds.get(name)) is not None:
                self._nominal.labels(name).set(known.nominal)
                self._lower.labels(name).set(known.least)
                self._upper.labels(name).set(known.most)


class FlowControl:
    """All levels and schemas of one cluster."""

    def __init__(self, cache: WatchCache, registry: CollectorRegistry, seats: int = SEATS) -> None:
        self._cache, self._seats = cache, seats
        self._levels: dict[str, PriorityLevel] = {}
        self._bounds: dict[str, Bounds] = {}
        self._current: dict[str, int] = {}
        """Seats of the levels until the next adjustment"""
        self._schemas: list[Object] = []
        self._uids: dict[str, str] = {}
        self._flows = BoundedCache[tuple[object, ...], Flow | None](REMEMBERED)
        self._turns: WeakValueDictionary[int, asyncio.Lock] = WeakValueDictionary()
        self.watch_tracker = WatchTracker()
        self.metrics = FlowMetrics(registry, self._levels, self._bounds)

    def start(self) -> None:
        """Follow the objects; call once the cache is loaded."""
        for plural in ("flowschemas", "prioritylevelconfigurations"):
            self._cache.collection(GROUP, plural).listeners[self._observe] = None
        self._configure()

    async def run(self) -> None:
        """Adjust the borrowing between levels, until cancelled."""
        while True:
            await asyncio.sleep(PERIOD)
            self._adjust()

    async def enter(self, user: User, verb: str, target: RequestInfo | None, path: str, query: Mapping[str, str] = NO_QUERY) -> Seat:
        """Return a request's seats, waiting for them if necessary. Raises TooManyRequests."""
        if target is not None and target.subresource in LONG_RUNNING:
            return NO_SEAT
        flow = self._flow(user, verb, target, path)
        if flow is None:
            return NO_SEAT
        if verb == "list" and flow.level.limits.seats is not None:
            await self._take_turn(flow)
        width, latency = 1, 0.0
        if target is not None and verb in work_estimates.WRITES:
            woken = self.watch_tracker.interested_watches(target)
            self.metrics.woken.observe(flow.names, woken)
            width, latency = work_estimates.write_seats(target, woken, flow.most)
        elif verb in ("list", "watch") and target is not None and flow.most > 1:
            collection = self._cache.existing_collection(target.group, target.plural)
            width = 1 if collection is None else work_estimates.seats(verb, target, query, collection, flow.most)
        if flow.level.try_enter(width):
            flow.dispatched.count_dispatched()
            return Seat(flow, width=width, headers=flow.headers, latency=latency)
        before = time.monotonic()
        flow.dispatched.waiting += 1
        try:
            queue = await flow.level.enter(flow.hash, WAIT_SECONDS, width)
        except QueueFull as full:
            self.metrics.rejected.labels(*flow.names, full.reason).inc()
            error = TooManyRequests("Too many requests, please try again later.", details={"retryAfterSeconds": 1})
            raise error from full
        finally:
            flow.dispatched.waiting -= 1
        now = time.monotonic()
        self.metrics.waited.labels(*flow.names, "true").observe(now - before)
        flow.dispatched.count_dispatched()
        return Seat(flow, queue, now, width, flow.headers, latency)

    async def _take_turn(self, flow: Flow) -> None:
        """Let one list of a flow pass in each turn of the event loop.

        A list from the cache begins and ends within a turn, so seats never run out, and other flows would wait for all that are pending.
        """
        async with self._turns.setdefault(flow.hash, asyncio.Lock()):
            await asyncio.sleep(0)

    def enter_without_seat(self, user: User, verb: str, target: RequestInfo, path: str) -> Mapping[str, str] | None:
        """Count a request that is answered at once, without a seat; return its response headers. None: it has to `enter`."""
        flow = self._flow(user, verb, target, path)
        if flow is None or not flow.level.has_room():
            return None
        flow.dispatched.count += 1
        return flow.headers

    def _flow(self, user: User, verb: str, target: RequestInfo | None, path: str) -> Flow | None:
        where = (target.group, target.plural, target.subresource, target.namespace) if target is not None else path
        key = (user.name, user.groups, verb, where)
        try:
            return self._flows[key]
        except KeyError:
            pass
        found = self._flows[key] = self._find(RequestDigest(user, verb, target, path))
        return found

    def _find(self, asked: RequestDigest) -> Flow | None:
        for schema in self._schemas:
            name = schema["spec"]["priorityLevelConfiguration"]["name"]
            level = self._levels.get(name)
            if level is not None and matches(schema, asked):
                headers = {SCHEMA_HEADER: uid_of(schema), LEVEL_HEADER: self._uids[name]}
                names = (name, name_of(schema))
                limits, nominal = level.limits, self._bounds[name].nominal
                most = work_estimates.max_seats(nominal, limits.hand) if limits.queues else work_estimates.MAX_SEATS
                return Flow(level, flow_of(schema, asked), headers, self.metrics.dispatched.of(names), names, most)
        return None

    def _observe(self, change: Change) -> None:
        try:
            self._configure()
        except (KeyError, TypeError, ValueError):
            log.exception("updating the flow control configuration failed", object=change.key.name)

    def _configure(self) -> None:
        """Update levels and schemas from the objects; the requests of a deleted level can finish."""
        self._flows.clear()
        specs = {name_of(s.object): s.object for s in self._cache.collection(GROUP, "prioritylevelconfigurations").select()}
        self._uids.update({name: uid_of(obj) for name, obj in specs.items()})
        total = sum(_shares(obj) for obj in specs.values()) or 1
        for name in [n for n in self._levels if n not in specs]:
            del self._levels[name], self._bounds[name], self._current[name]
        for name, obj in specs.items():
            known = self._bounds[name] = bounds_of(obj, self._seats, total)
            limits = limits_of(obj, self._current.setdefault(name, initial_limit(known)))
            if name in self._levels:
                self._levels[name].limit(limits)
            else:
                self._levels[name] = PriorityLevel(limits)
        self._schemas = sorted((s.object for s in self._cache.collection(GROUP, "flowschemas").select()), key=order)
        self._adjust()

    def _adjust(self) -> None:
        """Distribute all seats again, by the levels' demand since the last time."""
        wanted = {name: level.demand.take(time.monotonic()) for name, level in self._levels.items()}
        for name, seats in borrowed(self._bounds, wanted, self._current).items():
            level, self._current[name] = self._levels[name], seats
            if level.limits.seats not in (None, seats):
                level.limit(replace(level.limits, seats=seats))


def _limited(level: Object) -> Object:
    """Return the part of a level's spec for its type (limited or exempt)."""
    return dict(level["spec"].get("limited" if level["spec"]["type"] == "Limited" else "exempt") or {})


def _shares(level: Object) -> int:
    return int(_limited(level).get("nominalConcurrencyShares", 30 if level["spec"]["type"] == "Limited" else 0))


def bounds_of(level: Object, seats: int, shares: int) -> Bounds:
    """Return the seats of a level that has its share of all."""
    spec, exempt = _limited(level), level["spec"]["type"] == "Exempt"
    nominal = -(-seats * _shares(level) // shares)
    return bounds(nominal, spec.get("lendablePercent"), spec.get("borrowingLimitPercent"), seats, exempt=exempt)


def limits_of(level: Object, seats: int) -> Limits:
    """Return the limits of a level that has these seats now."""
    spec = level["spec"]
    if spec["type"] == "Exempt":
        return Limits(None)
    response = (spec.get("limited") or {}).get("limitResponse") or {}
    if response.get("type") != "Queue":
        return Limits(seats)
    queuing = response.get("queuing") or {}
    return Limits(seats, queuing.get("queues", 64), queuing.get("handSize", 8), queuing.get("queueLengthLimit", 50))
