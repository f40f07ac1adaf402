"""A load as a test sees it."""

import warnings
from collections import Counter
from collections.abc import Sequence
from dataclasses import replace

from moorings_core.base.patience import Deadline
from moorings_core.base.polling import Attempts
from moorings_labs import journal
from moorings_labs.endpoints import Endpoint
from moorings_labs.instruments import names, sources
from moorings_labs.instruments.errors import (
    BadArgument,
    IncompleteMeasurement,
    InstrumentError,
    InstrumentTimeout,
    NothingSent,
    require_range,
)
from moorings_labs.instruments.measurement import Measurement
from moorings_labs.instruments.worker import Worker
from moorings_labs.lab import Lab
from moorings_labs.layout import Layout

from .plan import Plan
from .report import Failure, Report
from .series import SeriesFile
from .targets import Target, parse
from .traffic import Traffic

MIN_RATE = 0.1
MAX_RATE = 100_000
MAX_SECONDS = 600
MAX_PARTS = 100
POLL_SECONDS = 0.05
OUTAGE_PAUSE = 1.0
"""Seconds without a failure that part two outages in the journal"""
MAX_OUTAGES = 50


class Load(Measurement):
    """A stream of requests that `Cluster.load` has started. It runs until `stop`, or the end of a `with` block.

    Reading any figure raises `InstrumentError` if the process that generates the requests has died.
    """

    def __init__(self, layout: Layout, title: str, plan: Plan) -> None:
        self.address = plan.target.host
        """The IP address that the requests go to."""
        self._layout = layout
        self._title = title
        self._is_stopped = False
        plans = (plan, *plan.others)
        longest_wait = plan.wait + max(each.timeout for each in plans)
        plan = replace(plan, series_file=SeriesFile.new(layout.run, title))
        self._worker: Worker[Report] = Worker(f"load of {title}", f"{__package__}.generator", plan, longest_wait)
        self.pid = self._worker.pid
        """The ID of the process that generates the requests."""
        journal.append(layout, "load", f"{title}: started, {sum(each.rate for each in plans):g} requests a second")

    def stop(self) -> Report:
        """Stop sending, wait until each request is answered or has failed, and return the final report.

        Raises:
            NothingSent: The load stopped before it sent a request.

        Warns:
            IncompleteMeasurement: The load did not sustain its rate.
        """
        if self._is_stopped:
            return self.report
        self._is_stopped = True
        try:
            self._worker.stop()
            report = self.report
        except InstrumentError as error:
            journal.append(self._layout, "load", str(error))
            raise
        self._record_outages(report.failures)
        journal.append(self._layout, "load", f"{self._title}: {report}")
        if report.skipped:
            message = (
                f"load of {self._title} did not sustain its rate: {report.skipped} of {report.sent + report.skipped} requests not sent"
            )
            warnings.warn(message, IncompleteMeasurement, stacklevel=3)
        return report

    @property
    def report(self) -> Report:
        """A snapshot of all figures, taken at one moment.

        Raises:
            NothingSent: The load has not sent a request.
        """
        report = self._worker.report()
        if not report.sent:
            raise NothingSent(f"load of {self._title}: no request was sent, so there is no result")
        return report

    @property
    def sent(self) -> int:
        """The number of requests that were started."""
        return self.report.sent

    @property
    def answered(self) -> int:
        """The number of requests with a good answer."""
        return self.report.answered

    @property
    def failed(self) -> int:
        """The number of requests with a bad answer, or none within the timeout."""
        return self.report.failed

    @property
    def failures(self) -> list[Failure]:
        """The time and cause of each failed request, oldest first."""
        return self.report.failures

    @property
    def longest_gap(self) -> float:
        """The longest time without a good answer, in seconds."""
        return self.report.longest_gap

    @property
    def held_rate(self) -> bool:
        """Whether every request that was due was sent."""
        return not self.report.skipped

    def latency(self, percentile: float) -> float:
        """Return a percentile, from 0 to 100, of the time to a good answer, in seconds."""
        require_range("percentile", percentile, 0, 100)
        return self.report.latency(percentile)

    def wait_answers(self, count: int = 1, timeout: float = 30) -> None:
        """Wait for `count` more good answers.

        Args:
            count: The number of good answers, counted from this call.
            timeout: The time limit, in seconds.

        Raises:
            InstrumentTimeout: They did not arrive within `timeout` seconds, or the load has stopped.
        """
        goal = self.answered + count
        for _ in Attempts(Deadline(timeout), POLL_SECONDS):
            if (report := self.report).answered >= goal:
                return
            if self._is_stopped:
                break
        raise InstrumentTimeout(f"load of {self._title}: {goal - report.answered} of {count} responses are missing; {report}")

    def _record_outages(self, failures: list[Failure]) -> None:
        outages: list[list[Failure]] = []
        for failure in failures:
            if not outages or (failure.time - outages[-1][-1].time > OUTAGE_PAUSE and len(outages) < MAX_OUTAGES):
                outages.append([])
            outages[-1].append(failure)
        for outage in outages:
            causes = ", ".join(Counter(failure.cause for failure in outage))
            text = f"{self._title}: {len(outage)} failed in {outage[-1].time - outage[0].time:.2f} s ({causes})"
            journal.append(self._layout, "load", text, at=outage[0].time, is_failure=True)


def start(lab: Lab, url: str, target: Target, source: str | Endpoint, *, rate: float, timeout: float, wait: float, namespace: str) -> Load:
    """Return a load that is sending; see `Cluster.load`. Raises InstrumentError, LabError."""
    _require_ranges(rate, timeout, wait)
    endpoint = sources.resolve(lab, source, namespace)
    return Load(lab.layout, f"{url} from {endpoint}", _plan(lab, endpoint, target, rate, timeout, wait, namespace))


def start_mixed(lab: Lab, parts: Sequence[Traffic], source: str | Endpoint, *, wait: float, namespace: str) -> Load:
    """Return a load that is sending all parts; see `Cluster.mixed_load`. Raises InstrumentError, LabError."""
    if not 0 < len(parts) <= MAX_PARTS or not all(isinstance(part, Traffic) for part in parts):
        raise BadArgument(f"a mixed load takes a list of 1 to {MAX_PARTS} Traffic objects")
    endpoint = sources.resolve(lab, source, namespace)
    plans = []
    for part in parts:
        _require_ranges(part.rate, part.timeout, wait)
        target = parse(part.url, headers=part.headers, payload=part.payload, expect=part.expect, keep_alive=part.keep_alive)
        plans.append(replace(_plan(lab, endpoint, target, part.rate, part.timeout, wait, namespace), title=str(part)))
    require_range("the sum of the rates", sum(part.rate for part in parts), MIN_RATE, MAX_RATE)
    urls = ", ".join(dict.fromkeys(part.url for part in parts))
    return Load(lab.layout, f"{urls} from {endpoint}", replace(plans[0], others=tuple(plans[1:])))


def _require_ranges(rate: float, timeout: float, wait: float) -> None:
    require_range("rate", rate, MIN_RATE, MAX_RATE)
    require_range("timeout", timeout, 0.001, MAX_SECONDS)
    require_range("wait", wait, 0, MAX_SECONDS)


def _plan(lab: Lab, source: Endpoint, target: Target, rate: float, timeout: float, wait: float, namespace: str) -> Plan:
    if target.host:
        target = replace(target, host=names.address_of(lab, source, target.host, namespace, wait=wait))
    else:
        target = _at_own_resolver(source, target)
    return Plan(target, source.netns, rate, timeout, wait, sources.cgroup_of(lab.layout, source), source.pid)


def _at_own_resolver(source: Endpoint, target: Target) -> Target:
    """The search list is applied once, so that each request is one datagram."""
    name = target.name if target.name.endswith(".") else names.look_up(source, target.name, [target.record_type]).qname.to_text()
    return replace(target, host=str(names.resolver_of(source).nameservers[0]), name=name)
