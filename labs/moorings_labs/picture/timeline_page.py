"""The timeline as one HTML file without scripts: lanes, plots of loads, the topology, and a table that the lanes link to. Pure."""

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from xml.etree.ElementTree import Element

from moorings_labs.instruments.loads.series import Series

from . import drawing, load_plots
from .load_plots import TimeAxis
from .markup import legend, page, row, shorten, table, tag
from .scene import Scene, Tone
from .timeline_entries import CALLS, CULPRITS, Entry

MAX_PER_SOURCE = 500
MAX_TEXT = 1000
MAX_TRACEBACK = 50_000
MAX_FAULT_LANES = 12
LEFT = 150
WIDTH = 1170
LANE_HEIGHT = 22
MAX_PLOTS = 6
ABOVE_PLOTS = ("test", "fault", "swap", "power", CALLS, CULPRITS)
"""The sources whose lanes can explain a plot"""
LEGEND = (
    ("■ fault or failure", Tone.BAD),
    ("■ warning or unknown outcome", Tone.BUSY),
    ("■ answered or healed", Tone.GOOD),
    ("■ latency or action", Tone.INFO),
    ("■ normal event or failed call", Tone.MUTED),
)


@dataclass(frozen=True, slots=True)
class Failure:
    """A failed test. started: when its set-up began, or when its lab was up if that is later. called: when its body began, if it did."""

    test: str
    started: float
    called: float | None
    failed: float
    message: str
    traceback: str


def render(
    scene: Scene,
    entries: Iterable[Entry],
    now: float,
    problems: Sequence[str],
    failure: Failure | None = None,
    loads: Iterable[Series] = (),
) -> str:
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
    plotted = [series for series in loads if series.intervals and series.ended > since]
    if len(plotted) > MAX_PLOTS:
        notes.append(f"the plots of the first {len(plotted) - MAX_PLOTS} loads")
        plotted = plotted[-MAX_PLOTS:]
    start = since if failure else min((entry.time for entry in shown), default=now)
    end = max([start + 1, *(entry.end or entry.time for entry in shown), *(series.ended for series in plotted)])
    chart = _chart(shown, plotted, TimeAxis(start, end, LEFT, WIDTH))
    title = failure.test if failure else f"Timeline of {scene.name}"
    rows = [_row(number, entry, start) for number, entry in sorted(enumerate(shown), key=lambda pair: pair[1].time)]
    return page(
        title,
        tag("header", tag("h1", title), tag("span", f"lab {scene.name}, {datetime.fromtimestamp(start, UTC):%F %T} UTC", css="muted")),
        _failure_section(failure) if failure else None,
        tag("section", tag("h2", "Left out"), *(tag("p", note, css="busy") for note in notes), id="problems") if notes else None,
        tag("section", tag("h2", "Timeline"), chart, legend(LEGEND)),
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
    """Return the numbers of the entries in each lane. Faults and clients overlap, so each has its own unless there are many."""
    subjects = {source: {entry.subject for entry in entries if entry.source == source} for source in ("fault", CALLS)}
    spread = {source for source, names in subjects.items() if len(names) <= MAX_FAULT_LANES}
    lanes = defaultdict(list)
    for number, entry in enumerate(entries):
        lanes[entry.subject if entry.source in spread else entry.source].append(number)
    return lanes


def _chart(entries: Sequence[Entry], loads: Sequence[Series], axis: TimeAxis) -> Element:
    lanes = _lanes(entries)
    upper = [name for name, numbers in lanes.items() if entries[numbers[0]].source in ABOVE_PLOTS]
    lower = [name for name in lanes if name not in upper]
    rows: list[str | Series] = [*upper, *loads, *lower]
    background = []
    marks = []
    height = 0
    for position, content in enumerate(rows):
        top = height
        if isinstance(content, Series):
            marks.append(load_plots.draw(content, axis, top))
            height += load_plots.HEIGHT
        else:
            marks += _lane(content, {number: entries[number] for number in lanes[content]}, axis, top)
            height += LANE_HEIGHT
        if position % 2 == 0:
            background.append(tag("rect", y=top, width="100%", height=height - top, css="stripe"))
    for entry in entries:
        if entry.source == "fault" and entry.end:
            background.append(tag("rect", x=axis.x_of(entry.time), width=_width(entry, axis), height=height, css="shade"))
    for offset in _ticks(axis.end - axis.start):
        x = axis.x_of(axis.start + offset)
        background.append(tag("line", x1=x, x2=x, y2=height + 4, css="tick"))
        background.append(tag("text", f"{offset:g} s", x=x, y=height + 17, text_anchor="middle", css="muted"))
    return tag("svg", *background, *marks, viewBox=f"0 0 {LEFT + WIDTH + 30} {height + LANE_HEIGHT}", css="lanes")


def _lane(name: str, entries: dict[int, Entry], axis: TimeAxis, top: int) -> Iterator[Element]:
    yield tag("text", shorten(name, 21), x=6, y=top + 15)
    for number in sorted(entries, key=lambda number: (entries[number].end is None, -list(Tone).index(entries[number].tone))):
        entry = entries[number]
        inset = 7 if entry.end else 4
        height = LANE_HEIGHT - 2 * inset
        mark = tag("rect", x=axis.x_of(entry.time), y=top + inset, width=_width(entry, axis), height=height, rx=2, css=entry.tone)
        yield tag("a", tag("title", shorten(f"{entry.subject} {entry.text}", MAX_TEXT)), mark, href=f"#entry-{number}")


def _width(entry: Entry, axis: TimeAxis) -> float:
    return max(5, axis.x_of(entry.end or entry.time) - axis.x_of(entry.time))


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
