"""Validation of a CronJob's schedule and time zone."""

import zoneinfo
from pathlib import Path as Directory

from moorings_core.base.values import cron


def complaint(schedule: str) -> str:
    """Return what is wrong with a schedule, or ""; it may begin with its time zone."""
    zone, expression = cron.split_zone(schedule)
    if zone is not None and unknown_zone(zone):
        return f"provided bad location {zone}: unknown time zone {zone}"
    try:
        cron.parse(expression)
    except ValueError as error:
        return str(error)
    return ""


def unknown_zone(name: str) -> bool:
    """Whether a time zone is unknown to this machine; without any zones every name is accepted."""
    if not any(Directory(where).is_dir() for where in zoneinfo.TZPATH):
        return False
    try:
        zoneinfo.ZoneInfo(name)
    except (zoneinfo.ZoneInfoNotFoundError, ValueError, OSError):
        return True
    return False
