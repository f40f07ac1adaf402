"""The marker `lab_explore`: a search as a test. Only the plugin imports this, because it needs pytest."""

from __future__ import annotations

import secrets
from collections.abc import Sequence
from pathlib import Path

import pytest

from moorings_core.base.values.durations import flag_seconds
from moorings_core.ports.errors import MooringsError
from moorings_labs.bundled import cluster_files
from moorings_labs.pytest_support import failure_hooks

from . import reporting
from .catalog import Restriction, split_names
from .results import Report, Settings
from .search import Search
from .verdicts import BadSearch

MAX_SECONDS = 7 * 86400
MAX_REPEATS = 100


def run(item: pytest.Item, marker: pytest.Mark, default_file: str) -> None:
    """Search, and fail the test unless all was well."""
    try:
        settings = _settings_of(item, marker, default_file)
        report = Report(settings.seed)
        Search(settings, report, print).run()
    except MooringsError as error:
        raise pytest.fail.Exception(f"marker lab_explore: {error}", pytrace=False) from None
    if reporting.exit_code(report):
        pytest.fail(reporting.text(report), pytrace=False)
    print(reporting.text(report))


def _settings_of(item: pytest.Item, marker: pytest.Mark, default_file: str) -> Settings:
    try:
        return _settings(item, default_file, *marker.args, **marker.kwargs)
    except TypeError as error:
        raise BadSearch(str(error).removeprefix("_settings() ")) from None


def _settings(
    item: pytest.Item,
    default_file: str,
    /,
    file: str | Path = "",
    *,
    check: str | Path = "",
    duration: str | float = "10m",
    rounds: int | None = None,
    seed: int | None = None,
    only: str | Sequence[str] = (),
    skip: str | Sequence[str] = (),
    target: str | Sequence[str] = (),
    ignore: str | Sequence[str] = (),
    recovery: str | float = "60s",
    shrink_for: str | float = "10m",
    repeat: int = 5,
    durations: str | Sequence[str | float] = (),
    keep_going: bool = False,
) -> Settings:
    """Paths are relative to the test's file."""
    here = item.path.parent
    if not isinstance(repeat, int) or not 0 <= repeat <= MAX_REPEATS or not isinstance(seed, int | None) or (seed or 0) < 0:
        raise BadSearch(f"`seed` is a whole number from 0, and `repeat` one from 0 to {MAX_REPEATS}")
    if rounds is not None and not (isinstance(rounds, int) and rounds > 0):
        raise BadSearch(f"`rounds` is a whole number from 1, not {rounds!r}")
    return Settings(
        cluster=_cluster(here, file or default_file),
        checks=here / check if check else None,
        seed=secrets.randbelow(1_000_000) if seed is None else seed,
        seconds=_seconds("duration", duration),
        results=failure_hooks.folder_of(item.config).parent,
        restriction=Restriction(split_names(only), split_names(skip), split_names(target)),
        ignore=split_names(ignore),
        recovery=_seconds("recovery", recovery),
        shrink_seconds=_seconds("shrink_for", shrink_for),
        repeats=repeat,
        max_rounds=rounds,
        durations=[_seconds("durations", each) for each in (split_names(durations) if isinstance(durations, str) else durations)],
        keeps_going=keep_going,
    )


def _cluster(here: Path, file: str | Path) -> Path | str:
    if isinstance(file, str) and cluster_files.is_yaml(file):
        return file
    is_example = file in cluster_files.by_name() and not (here / file).exists()
    return cluster_files.find(file if is_example else here / file)


def _seconds(name: str, value: str | float) -> float:
    seconds = flag_seconds(str(value))
    if seconds is None or not 0 <= seconds <= MAX_SECONDS:
        raise BadSearch(f"`{name}` is a duration such as '2m', of at most a week, not {value!r}")
    return seconds
