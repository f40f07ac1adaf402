"""A load's requests and latency, as two bar charts on the timeline's axis. Pure."""

from collections.abc import Iterator
from dataclasses import dataclass
from xml.etree.ElementTree import Element

from moorings_labs.instruments.loads.series import Interval, Series

from .markup import shorten, tag
from .scene import Tone

TITLE_HEIGHT = 22
BAR_HEIGHT = 40
GAP = 8
HEIGHT = TITLE_HEIGHT + 2 * (BAR_HEIGHT + GAP)
MAX_TITLE = 150


@dataclass(frozen=True, slots=True)
class TimeAxis:
    """start, end: seconds since the epoch. left, width: pixels."""

    start: float
    end: float
    left: int
    width: int

    def x_of(self, moment: float) -> float:
        """Return the position of a moment; earlier ones are at the left edge."""
        return self.left + self.width * max(0, moment - self.start) / (self.end - self.start)


def draw(series: Series, axis: TimeAxis, top: float) -> Element:
    """Return the charts of a series that ends after the axis begins."""
    by_start = {series.started + number * series.step: interval for number, interval in sorted(series.intervals.items())}
    shown = {start: interval for start, interval in by_start.items() if start + series.step > axis.start}
    total = Interval()
    for interval in shown.values():
        total.add(interval)
    plot = tag("g", *_captions(series.title, total), css="plot", transform=f"translate(0 {top:g})")
    for start, interval in shown.items():
        left = axis.x_of(start)
        width = max(1, axis.x_of(start + series.step) - left)
        tooltip = f"{start - axis.start:.1f} s: {interval.answered:,} answered, {interval.failed:,} failed; {_latency(interval)}"
        plot.append(tag("g", tag("title", tooltip), *_bars(interval, total.slowest, left, width)))
    return plot


def _captions(title: str, total: Interval) -> Iterator[Element]:
    yield tag("text", shorten(title, MAX_TITLE), x=6, y=16, css="name")
    yield tag("text", f"{total.answered:,} answered", x=6, y=TITLE_HEIGHT + 16, css=Tone.GOOD)
    yield tag("text", f"{total.failed:,} failed", x=6, y=TITLE_HEIGHT + 32, css=Tone.BAD if total.failed else Tone.MUTED)
    yield tag("text", "latency", x=6, y=HEIGHT - GAP - 24, css=Tone.INFO)
    yield tag("text", _latency(total), x=6, y=HEIGHT - GAP - 8, css=Tone.INFO)


def _bars(interval: Interval, slowest: float, left: float, width: float) -> Iterator[Element]:
    """Even one failure among thousands of answers gets a visible bar."""
    if interval.answered:
        yield tag("rect", x=left, y=TITLE_HEIGHT, width=width, height=BAR_HEIGHT, css=Tone.GOOD)
        height = max(1, BAR_HEIGHT * interval.slowest / slowest) if slowest else 1
        yield tag("rect", x=left, y=HEIGHT - GAP - height, width=width, height=height, css=Tone.INFO)
    if interval.failed:
        share = interval.failed / (interval.failed + interval.answered)
        yield tag("rect", x=left, y=TITLE_HEIGHT, width=width, height=max(3, BAR_HEIGHT * share), css=Tone.BAD)


def _latency(interval: Interval) -> str:
    return f"up to {interval.slowest * 1000:,.1f} ms" if interval.answered else "no answer"
