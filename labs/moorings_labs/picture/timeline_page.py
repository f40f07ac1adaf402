"""The timeline as one HTML file without scripts: lanes, the topology, and a table that the lanes link to. Pure."""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from xml.etree.ElementTree import Element

from . import drawing
from .markup import page, row, shorten, table, tag
from .scene import Scene, Tone
from .timeline_entries import Entry

MAX_PER_SOURCE = 500
MAX_TEXT = 1000
MAX_TRACEBACK = 50_000
MAX_FAULT_LANES = 12
LEFT = 150
WIDTH = 1170
LANE_HEIGHT = 22


@dataclass(frozen=True, slots=True)
class Failure:
    """A failed test. started: when its set-up began, or when its lab was up if that is later. called: when its body began, if it did."""

    test: str
    started: float
    called: float | None
    failed: float
    message: str
    traceback: str


def render(scene: Scene, entries: Iterable[Entry], now: float, problems: Sequence[str], failure: Failure | None = None) -> str:
    """Return the page. With a failure it begins at the start of that test. problems: what could not be collected."""
    since = math.floor(failure.started) if failure else 1  # the API's times are whole seconds, and unknown ones are 0
    sources = defaultdict(list)
    for entry in (*_of_failure(failure), *entries):
        if (entry.end or entry.time) >= since and entry.time <= now:
            sources[entry.source].append(entry)
    notes = [*problems]
    shown: list[Entry] = []
    for source, members in sources.items():
        shown += sorted(members, key=lambda entry: entry.time)[-MAX_PER_SOURCE:]
        if len(members) > MAX_PER_SOURCE:
            notes.append(f"{source}: the first {len(members) - MAX_PER_SOURCE:,} entries")
    lanes = _lanes(shown)
    start = since if failure else min((entry.time for entry in shown), default=now)
    end = max([start + 1, *(entry.end or entry.time for entry in shown)])
    title = failure.test if failure else f"Timeline of {scene.name}"
    rows = [_row(number, entry, start) for number, entry in sorted(enumerate(shown), key=lambda pair: pair[1].time)]
    return page(
        title,
        tag("header", tag("h1", title), tag("span", f"lab {scene.name}, {datetime.fromtimestamp(start, UTC):%F %T} UTC", css="muted")),
        _failure_section(failure) if failure else None,
        tag("section", tag("h2", "Left out"), *(tag("p", note, css="busy") for note in notes), id="problems") if notes else None,
        tag("section", tag("h2", "Timeline"), _chart(shown, lanes, start, end)),
        tag("section", tag("h2", "The lab afterwards, with the test's faults" if failure else "The lab"), drawing.draw(scene)),
        tag(
            "section",
            tag("h2", "Entries"),
            tag("p", "The API rounds the times of events down to whole seconds.", css="muted"),
            tag("label", tag("input", type="checkbox"), " show normal events, too"),
            table(("seconds", "UTC", "source", "subject", "what happened"), rows),
            id="entries",
        ),
    )


def _of_failure(failure: Failure | None) -> Iterator[Entry]:
    if failure:
        if (failure.called or failure.failed) > failure.started:
            yield Entry(failure.started, "test", "", "set-up", Tone.MUTED, failure.called or failure.failed)
        if failure.called:
            yield Entry(max(failure.called, failure.started), "test", "", "the test runs", Tone.INFO, failure.failed)
        yield Entry(failure.failed, "test", "", f"failed: {failure.message}", Tone.BAD)


def _failure_section(failure: Failure) -> Element:
    details = tag("details", tag("summary", "traceback"), tag("pre", shorten(failure.traceback, MAX_TRACEBACK)))
    return tag("section", tag("pre", shorten(failure.message, MAX_TEXT), css="bad"), details, id="failure")


def _lanes(entries: Sequence[Entry]) -> dict[str, list[int]]:
    """Return the numbers of the entries in each lane. Faults overlap, so each has its own unless there are many."""
    has_few_faults = len({entry.subject for entry in entries if entry.source == "fault"}) <= MAX_FAULT_LANES
    lanes = defaultdict(list)
    for number, entry in enumerate(entries):
        lanes[entry.subject if entry.source == "fault" and has_few_faults else entry.source].append(number)
    return lanes


def _chart(entries: Sequence[Entry], lanes: dict[str, list[int]], start: float, end: float) -> Element:
    def x_of(moment: float) -> float:
        return LEFT + WIDTH * max(0, moment - start) / (end - start)

    height = LANE_HEIGHT * len(lanes)
    background: list[Element] = []
    marks = []
    for position, (name, numbers) in enumerate(lanes.items()):
        y = position * LANE_HEIGHT
        if position % 2 == 0:
            background.insert(0, tag("rect", y=y, width="100%", height=LANE_HEIGHT, css="stripe"))
        marks.append(tag("text", shorten(name, 21), x=6, y=y + 15))
        for number in sorted(numbers, key=lambda number: (entries[number].end is None, -list(Tone).index(entries[number].tone))):
            entry = entries[number]
            x = x_of(entry.time)
            width = max(5, x_of(entry.end or entry.time) - x)
            inset = 7 if entry.end else 4
            if entry.source == "fault" and entry.end:
                background.append(tag("rect", x=x, width=width, height=height, css="shade"))
            mark = tag("rect", x=x, y=y + inset, width=width, height=LANE_HEIGHT - 2 * inset, rx=2, css=entry.tone)
            marks.append(tag("a", tag("title", shorten(f"{entry.subject} {entry.text}", MAX_TEXT)), mark, href=f"#entry-{number}"))
    for offset in _ticks(end - start):
        x = x_of(start + offset)
        background.append(tag("line", x1=x, x2=x, y2=height + 4, css="tick"))
        background.append(tag("text", f"{offset:g} s", x=x, y=height + 17, text_anchor="middle", css="muted"))
    return tag("svg", *background, *marks, viewBox=f"0 0 {LEFT + WIDTH + 30} {height + LANE_HEIGHT}", css="lanes")


def _ticks(duration: float) -> list[float]:
    magnitude = 10 ** math.floor(math.log10(duration / 10))
    step = next(magnitude * factor for factor in (1, 2, 5, 10) if duration / (magnitude * factor) <= 12)
    return [step * number for number in range(int(duration / step) + 1)]


def _row(number: int, entry: Entry, start: float) -> Element:
    is_routine = entry.tone is Tone.MUTED
    return row(
        f"{entry.time - start:.2f}",
        f"{datetime.fromtimestamp(entry.time, UTC):%T}",
        entry.source,
        shorten(entry.subject, 50),
        tag("span", shorten(entry.text, MAX_TEXT), css="" if is_routine else entry.tone),
        id=f"entry-{number}",
        css="routine" if is_routine else "",
    )
