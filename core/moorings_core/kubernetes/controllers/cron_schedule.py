"""Cron schedules: the next and the last time of an expression with five fields or a macro like @hourly. Pure.

Times are of a zone's clocks: an hour that they leave out in spring does not come, one that they repeat in autumn comes twice.
Source: robfig/cron, SpecSchedule.Next, as upstream's CronJobs have it.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

from moorings_core.base.values import cron

YEARS = 5
"""A schedule that does not come due for so long never does: 30 February"""


@dataclass(frozen=True, slots=True)
class Schedule:
    """A schedule that the API has taken."""

    expression: cron.Expression
    zone: ZoneInfo

    @classmethod
    def parse(cls, text: str, zone: str = "") -> Schedule:
        """Return the schedule of a text and a time zone ("" is UTC). Raises ValueError, ZoneInfoNotFoundError."""
        own_zone, expression = cron.split_zone(text.strip())
        return cls(cron.parse(expression), ZoneInfo(own_zone or zone or "UTC"))

    def after(self, when: datetime) -> datetime | None:
        """Return the next time after another, in UTC; None when there is none."""
        if self.expression.every:
            return when.replace(microsecond=0) + timedelta(seconds=self.expression.every)
        at = (when.astimezone(UTC) + timedelta(minutes=1)).replace(second=0, microsecond=0)
        last = at.year + YEARS
        while at.year <= last:
            local = at.astimezone(self.zone)
            if local.month not in self.expression.months:
                at = _midnight(local.replace(day=1) + timedelta(days=32), self.zone, first=True)
            elif not self._is_day(local):
                at = _midnight(local + timedelta(days=1), self.zone)
            elif local.hour not in self.expression.hours:
                at += timedelta(minutes=60 - local.minute)
            elif local.minute not in self.expression.minutes:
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
        by_date, by_weekday = local.day in self.expression.days, local.isoweekday() % 7 in self.expression.weekdays
        return by_date or by_weekday if self.expression.either_day else by_date and by_weekday


def _midnight(local: datetime, zone: ZoneInfo, *, first: bool = False) -> datetime:
    """Return when a day of a zone begins, or the month of that day."""
    return datetime(local.year, local.month, 1 if first else local.day, tzinfo=zone).astimezone(UTC)
