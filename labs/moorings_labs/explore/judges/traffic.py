"""The canaries' requests fail only while a fault explains it, and connections that a policy denies never pass."""

import time
from collections.abc import Sequence
from contextlib import suppress

from moorings_core.ports.errors import MooringsError
from moorings_labs import endpoints
from moorings_labs.explore import canaries, inventory
from moorings_labs.explore.excuses import Subject
from moorings_labs.explore.stage import Stage
from moorings_labs.explore.verdicts import Violation
from moorings_labs.instruments.errors import InstrumentError, NothingSent
from moorings_labs.instruments.loads.load import Load
from moorings_labs.instruments.loads.report import Failure, Report
from moorings_labs.instruments.loads.traffic import Traffic

from .judge import Judge

TIMEOUT = 4
MAX_SOURCES = 3
CALM_SECONDS = 2
CONNECTIONS = Traffic(f"tcp://echo:{canaries.ECHO_PORT}", rate=10, timeout=TIMEOUT, payload="ping", expect="ping")
STREAM = Traffic(f"echo://stream:{canaries.ECHO_PORT}", rate=5, timeout=TIMEOUT)
QUERIES = Traffic("dns:///echo", rate=5, timeout=TIMEOUT)
DENIED = Traffic(f"tcp://denied:{canaries.DENIED_PORT}", rate=120, timeout=0.5)
"""An agent restores lost rules in a tenth of a second or less, and each node gets only a share of the attempts"""
MAX_LOST_QUERIES = 2
"""Of one source in one round. An agent that is stopped takes a query along, which a resolver would repeat"""
REQUESTS = "requests fail only while a fault explains it"


class _Source:
    """The load of one node's probe. It ends with that pod, and is started again."""

    def __init__(self, stage: Stage, node: str, parts: Sequence[Traffic]) -> None:
        self.node = node
        self.error = ""
        self._stage = stage
        self._parts = parts
        self._load: Load | None = None
        self.judged: set[Failure] = set()

    def start(self) -> None:
        """Raises MooringsError."""
        if self._load:
            return
        pods = endpoints.select(self._stage.lab, f"app={canaries.PROBE}", canaries.NAMESPACE)
        probe = next((pod for pod in pods if pod.node == self.node), None)
        if probe is None:
            raise InstrumentError(f"{self.node} runs no probe")
        self._load = self._stage.cluster.mixed_load(self._parts, probe, wait=0, namespace=canaries.NAMESPACE)
        self.error = ""

    def report(self) -> Report | None:
        if not self._load:
            return None
        try:
            return self._load.report
        except NothingSent:
            return None
        except InstrumentError as error:
            self.error = str(error)
            self.stop()
            return None

    def stop(self) -> None:
        if self._load:
            with suppress(MooringsError):  # its pod is gone
                self._load.stop()
        self._load = None


class Requests(Judge):
    """New connections, lasting streams and DNS queries, from the first few nodes."""

    promise = "workloads recover"

    def __init__(self, stage: Stage) -> None:
        super().__init__(stage)
        self._sources = [_Source(stage, node, (CONNECTIONS, STREAM, QUERIES)) for node in inventory.nodes_of(stage.lab)[:MAX_SOURCES]]
        self._last_trouble = time.time()
        self._trouble = "no request was sent"
        self._lost_queries: list[str] = []
        self._in_flight = 0

    def watch(self) -> None:
        """Judge the new failures."""
        self._in_flight = 0
        for source in self._sources:
            report = source.report()
            if report is None:
                self._note(time.time(), f"from {source.node}: {source.error or 'no request was sent'}")
                if source.error and not self.stage.excuses.explain(Subject.CANARIES, time.time(), time.time()):
                    raise Violation(REQUESTS, source.error)
                continue
            self._in_flight = max(self._in_flight, *(part.sent - part.answered - part.failed for part in report.parts))
            for failure in sorted(set(report.failures) - source.judged):
                source.judged.add(failure)
                self._judge(source.node, failure)

    def obstacle(self, healed: float) -> str:
        """Wait until all requests of a while are answered, since a few answers may have come from the endpoints that work."""
        for source in self._sources:
            source.start()
        if time.time() - max(self._last_trouble, healed) < CALM_SECONDS:
            return f"the canaries' requests fail {self._trouble}"
        return "the canaries' requests get no answer" if self._in_flight > 1 else ""

    def verify(self) -> None:
        """Reset the count of lost queries."""
        self._lost_queries.clear()

    def stop(self) -> None:
        """End the loads."""
        for source in self._sources:
            source.stop()

    def _note(self, when: float, trouble: str) -> None:
        self._last_trouble = max(self._last_trouble, when)
        self._trouble = trouble

    def _judge(self, node: str, failure: Failure) -> None:
        end = min(failure.time + TIMEOUT, time.time())
        self._note(end, f"from {node}: {failure.cause}")
        excuses = self.stage.excuses
        if excuses.explain(Subject.CANARIES, failure.time, end):
            return
        if failure.cause.startswith(QUERIES.url) and excuses.explain(Subject.DNS_QUERY, failure.time, end):
            self._lost_queries.append(node)
            if self._lost_queries.count(node) <= MAX_LOST_QUERIES:
                return
        raise Violation(REQUESTS, f"a canary's request from {node}: {failure}", since=failure.time)


class Policy(Judge):
    """Connections to a port on which the canaries listen, and which their NetworkPolicy does not admit."""

    promise = "denied connections never pass"

    def __init__(self, stage: Stage) -> None:
        super().__init__(stage)
        self._source = _Source(stage, inventory.nodes_of(stage.lab)[0], (DENIED,))
        self._answered = 0
        self._last_look = time.time()

    def watch(self) -> None:
        """Look for a connection."""
        report = self._source.report()
        answered = report.answered if report else 0
        now = time.time()
        if answered > self._answered and not self.stage.excuses.explain(Subject.RULES, self._last_look, now):
            detail = f"{answered - self._answered} connections from {self._source.node} reached {DENIED.url}"
            raise Violation(self.promise, detail, is_certain=True)
        self._answered = answered
        self._last_look = now

    def obstacle(self, healed: float) -> str:
        """Keep trying to connect."""
        self._source.start()
        return "" if self._source.report() else "no connection was tried"

    def stop(self) -> None:
        """End the load."""
        self._source.stop()
