"""Cron schedules: the next and the last time of an expression with five fields or a macro like @hourly. Pure.

Times are of a zone's clocks: an hour that they leave out in spring does not come, one that they repeat in autumn comes twice.
Source: robfig/cron, SpecSchedule.Next, as upstream's CronJobs have it.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

from moorings_core.apis.batch.cronjob.schedule_validation import FIELDS, number
from moorings_core.values.durations import seconds_of

DESCRIBED = {
    "@yearly": "0 0 1 1 *",
    "@annually": "0 0 1 1 *",
    "@monthly": "0 0 1 * *",
    "@weekly": "0 0 * * 0",
    "@daily": "0 0 * * *",
    "@midnight": "0 0 * * *",
    "@hourly": "0 * * * *",
}
YEARS = 5
"""A schedule that does not come due for so long never does: 30 February"""


@dataclass(frozen=True, slots=True)
class Schedule:
    """A schedule that the API has taken."""

    minutes: frozenset[int]
    hours: frozenset[int]
    days: frozenset[int]
    months: frozenset[int]
    weekdays: frozenset[int]
    either_day: bool
    """Whether a day of the month or of the week is enough: where both are given"""
    zone: ZoneInfo
    every: float = 0
    """Seconds between two times, where that is all there is"""

    @classmethod
    def parse(cls, text: str, zone: str = "") -> Schedule:
        """Return the schedule of a text and a time zone ("" is UTC). Raises ValueError, ZoneInfoNotFoundError."""
        first, _, rest = text.strip().partition(" ")
        if first.startswith(("TZ=", "CRON_TZ=")):
            return cls.parse(rest, first.partition("=")[2])
        place, none = ZoneInfo(zone or "UTC"), frozenset[int]()
        if first == "@every":
            return cls(none, none, none, none, none, False, place, max(float(int(seconds_of(rest.strip()) or 0)), 1.0))
        parts = DESCRIBED.get(text.strip(), text).split()
        minutes, hours, days, months, weekdays = (_numbers(p, *field) for p, field in zip(parts, FIELDS, strict=True))
        return cls(minutes, hours, days, months, weekdays, not (_is_any(parts[2]) or _is_any(parts[4])), place)

    def after(self, when: datetime) -> datetime | None:
        """Return the next time after another, in UTC; None when there is none."""
        if self.every:
            return when.replace(microsecond=0) + timedelta(seconds=self.every)
        at = (when.astimezone(UTC) + timedelta(minutes=1)).replace(second=0, microsecond=0)
        last = at.year + YEARS
        while at.year <= last:
            local = at.astimezone(self.zone)
            if local.month not in self.months:
                at = _midnight(local.replace(day=1) + timedelta(days=32), self.zone, first=True)
            elif not self._is_day(local):
                at = _midnight(local + timedelta(days=1), self.zone)
            elif local.hour not in self.hours:
                at += timedelta(minutes=60 - local.minute)
            elif local.minute not in self.minutes:
                at += timedelta(minutes=1)
            else:
                return at
        return None

    def latest(self, after: datetime, now: datetime) -> tuple[datetime | None, int]:
        """Return the last time after one and not after another, and about how many there are in between.

        It takes no longer for many: most are passed over by the distance of the first two.
        """
        first = self.after(after)
        if first is None or first > now:
            return None, 0
        second = self.after(first)
        if second is None or second > now:
            return first, 1
        distance = (second - first).total_seconds()
        count = int((now - first).total_seconds() // distance) + 1
        found, at = first, self.after(first + timedelta(seconds=(count - 2) * distance))
        while at is not None and at <= now:
            found, at = at, self.after(at)
        return found, count

    def _is_day(self, local: datetime) -> bool:
        by_date, by_weekday = local.day in self.days, local.isoweekday() % 7 in self.weekdays
        return by_date or by_weekday if self.either_day else by_date and by_weekday


def _midnight(local: datetime, zone: ZoneInfo, *, first: bool = False) -> datetime:
    """Return when a day of a zone begins, or the month of that day."""
    return datetime(local.year, local.month, 1 if first else local.day, tzinfo=zone).astimezone(UTC)


def _is_any(text: str) -> bool:
    return any(part in ("*", "?", "*/1") for part in text.split(","))


def _numbers(text: str, name: str, least: int, most: int) -> frozenset[int]:
    found: set[int] = set()
    for part in text.split(","):
        span, slash, step = part.partition("/")
        start, dash, end = span.partition("-")
        if start in ("*", "?"):
            low, high = least, most
        else:
            low = number(start, name) or 0
            high = (number(end, name) or 0) if dash else (most if slash else low)
        found.update(range(low, high + 1, int(step or 1)))
    return frozenset(found)
