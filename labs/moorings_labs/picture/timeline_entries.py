"""What happened in a lab, from its faults, journal, objects and logs."""

import re
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from itertools import groupby
from pathlib import Path

from moorings_core.client.resources import EVENTS, PODS
from moorings_core.swaps.backend_swap import Phase, phase_of, status_of
from moorings_labs import call_log, journal
from moorings_labs.faults.records import FaultRecord

from .scene import Scene, Tone, display_name, swap_title

LOG_PROBLEM = re.compile(r"(?P<time>\d{4}-\d\d-\d\d \d\d:\d\d:\d\d,\d{3}) (?P<level>WARNING|ERROR|CRITICAL) \S+ (?P<text>.*)")
"""The format of `moorings_core.base.log`, in local time"""
MAX_LOG_LINES = 200
CALLS = "calls"
CULPRITS = "broken promise"
CALL_TONES = {"succeeded": Tone.GOOD, "failed": Tone.MUTED, "unknown": Tone.BUSY}


@dataclass(frozen=True, slots=True)
class Entry:
    """A moment, or with `end` a span. Times are seconds since the epoch."""

    time: float
    source: str
    subject: str
    text: str
    tone: Tone = Tone.MUTED
    end: float | None = None


def of_faults(faults: Iterable[FaultRecord], now: float) -> Iterator[Entry]:
    """Yield a span for each fault, and its end."""
    for fault in faults:
        text = f"{fault}; {fault.unit} hit: {fault.hits:,}" + ("" if fault.ended else ", still active")
        yield Entry(fault.started, "fault", f"{fault.id} {fault.kind}", text, Tone.BAD, fault.ended or now)
        if fault.ended:
            yield Entry(fault.ended, "fault", f"{fault.id} {fault.kind}", f"ended: {fault.reason}", Tone.GOOD)


def of_journal(lines: Iterable[journal.Entry]) -> Iterator[Entry]:
    """Yield what loads, captures and power switches have noted."""
    for line in lines:
        yield Entry(line.time, line.source, "", line.text, Tone.BAD if line.is_failure else Tone.INFO)


def of_calls(lines: Iterable[call_log.Line]) -> Iterator[Entry]:
    """Yield a span for each series of a client's calls that ended alike, and again for those that break a promise."""
    by_client = defaultdict(list)
    for line in lines:
        by_client[line.client].append(line)
    for client, own in by_client.items():
        own.sort(key=lambda line: line.started)
        for (outcome, anomaly), group in groupby(own, lambda line: (line.outcome, line.anomaly)):
            series = list(group)
            first = series[0]
            last = series[-1]
            calls = f"{len(series):,} calls, {first.call} to {last.call}" if len(series) > 1 else first.call
            text = ": ".join(filter(None, (calls, outcome, anomaly, first.error)))
            if client:
                yield Entry(first.started, CALLS, client, text, Tone.BAD if anomaly else CALL_TONES[outcome], last.ended)
            if anomaly:
                yield Entry(first.started, CULPRITS, f"{first.history} {client}", text, Tone.BAD, last.ended)


def of_objects(scene: Scene, now: float) -> Iterator[Entry]:
    """Yield swaps, the first and last occurrence of Events, and the exits of containers."""
    for swap in scene.swaps:
        status = status_of(swap)
        phase = phase_of(swap)
        started = _seconds(status.get("startTime") or swap["metadata"]["creationTimestamp"])
        tone = Tone.BAD if phase.is_final and phase is not Phase.COMPLETED else Tone.INFO
        text = f"{swap_title(swap)}: {phase} {status.get('message', '')}"
        yield Entry(started, "swap", swap["spec"]["port"], text, tone, _seconds(status.get("completionTime")) or now)
    for event in scene.all(EVENTS):
        target = event.get("involvedObject", {})
        subject = f"{target.get('kind', '').lower()}/{target.get('name', '')}"
        source = {"Pod": "pod events", "Node": "node events"}.get(target.get("kind"), "other events")
        text = f"{event.get('reason', '')}: {event.get('message', '')}"
        tone = Tone.BUSY if event.get("type") == "Warning" else Tone.MUTED
        series = event.get("series") or event
        first = _seconds(event.get("eventTime") or event.get("firstTimestamp") or event["metadata"]["creationTimestamp"])
        last = _seconds(series.get("lastObservedTime") or event.get("lastTimestamp"))
        yield Entry(first, source, subject, text, tone)
        if last > first:
            yield Entry(last, source, subject, f"{text} ({series.get('count', 2)} times)", tone)
    for pod in scene.all(PODS):
        for container in pod.get("status", {}).get("containerStatuses") or ():
            for state in filter(None, (container.get(key, {}).get("terminated") for key in ("lastState", "state"))):
                text = f"container {container['name']} exited with {state.get('exitCode')} ({state.get('reason', 'no reason')})"
                tone = Tone.BAD if state.get("exitCode") else Tone.MUTED
                yield Entry(_seconds(state.get("finishedAt")), "pod events", f"pod/{display_name(pod)}", text, tone)


def of_logs(files: Iterable[Path]) -> Iterator[Entry]:
    """Yield the last warnings and errors of each NODE/PROGRAM.log."""
    for file in files:
        with file.open(encoding="utf-8", errors="replace") as lines:
            matches = deque(filter(None, map(LOG_PROBLEM.match, lines)), maxlen=MAX_LOG_LINES)
        for match in matches:
            tone = Tone.BUSY if match["level"] == "WARNING" else Tone.BAD
            yield Entry(_seconds(match["time"]), "logs", f"{file.parent.name} {file.stem}", match["text"], tone)


def _seconds(timestamp: str | None) -> float:
    with suppress(ValueError, OverflowError):
        return datetime.fromisoformat(timestamp or "").timestamp()
    return 0
