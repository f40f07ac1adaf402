"""Turns suites into jobs for the queue."""

from __future__ import annotations

import math
import shlex
from collections.abc import Iterator, Sequence

from . import durations
from .catalog import SUITES
from .job_queue import Job, result_file
from .rotation import Part, offset
from .suite import ROOT, Suite

BATCH_SECONDS = 240
"""The files of a batch share one pytest process and its labs. Shorter batches keep all workers busy until the end."""
OWN_MOUNTS = ("unshare", "--mount", "sh", "-c", 'mkdir -p /run/netns && mount -t tmpfs netns /run/netns && exec "$@"', "sh")
"""A node that starts in another job copies the machine's mounts, and would keep the file systems and loop devices of these tests busy"""
WITHOUT_PROXY = ("env", *(f"--unset={name}" for lower in ("http_proxy", "https_proxy", "all_proxy") for name in (lower, lower.upper())))
"""The clients in tests would ask the user's proxy for the tests' own servers"""
SIDE_BY_SIDE = "not alone and not oracle"
ALONE = "alone and not oracle"
NO_TESTS = 5
"""The exit code of pytest when it has deselected everything"""


def longest_first(suites: Sequence[Suite], arguments: str = "") -> list[Job]:
    """Return the jobs of suites of `make test-own`; those that need the machine alone come last."""
    jobs = [job for suite in suites for job in _own_jobs(suite, arguments)]
    return sorted(jobs, key=lambda job: (job.is_alone, -job.expected))


def in_parts(suite: Suite, arguments: str = "") -> list[Job]:
    """Return a job for each part of a suite of `make test-release`. With arguments, which may select tests, it is one part."""
    count = 1 if arguments else suite.parts
    limit = suite.minutes * 60 * suite.parts / count
    jobs = []
    for number in range(1, count + 1):
        command = _command(suite, suite.files(SUITES), Part(number, count))
        name = f"{suite} {number}/{count}" if count > 1 else str(suite)
        jobs.append(Job(name, f"{command} {arguments}", limit))
    return jobs


def expected_seconds(suite: Suite) -> float:
    """Return the recorded time of a suite of `make test-own`, summed over its jobs."""
    return sum(map(durations.of, suite.files(SUITES) or [str(suite)]))


def _own_jobs(suite: Suite, arguments: str) -> Iterator[Job]:
    files = suite.files(SUITES)
    if not files:
        sample = Part(offset() % suite.parts + 1, suite.parts)
        command = _isolated(suite, f"{_command(suite, [], sample)} {arguments}")
        yield Job(str(suite), command, suite.minutes * 60, durations.of(str(suite)), suite.is_alone)
        return
    count = 1 if arguments else math.ceil(expected_seconds(suite) / BATCH_SECONDS)
    batches = [Part(number, count).of(files, durations.of) for number in range(1, count + 1)]
    for number, batch in enumerate(filter(None, batches), start=1):
        yield _batch(suite, f"{suite} {number}", batch, f"-m '{SIDE_BY_SIDE}' {arguments}")
    if alone := list(filter(_has_tests_that_run_alone, files)):
        yield _batch(suite, f"{suite} alone", alone, f"-m '{ALONE}' {arguments}", is_alone=True)


def _batch(suite: Suite, name: str, files: Sequence[str], arguments: str, is_alone: bool = False) -> Job:
    report = shlex.quote(str(result_file(name, "xml")))
    command = f"{_command(suite, files, Part())} -p no:cacheprovider --tb=short --junitxml={report} {arguments}"
    expected = sum(map(durations.of, files))
    limit = suite.minutes * 60 * max(expected / BATCH_SECONDS, 1)
    may_be_empty = not is_alone and all(map(_has_tests_that_run_alone, files))
    return Job(name, _isolated(suite, command), limit, expected, is_alone, (0, NO_TESTS) if may_be_empty else (0,))


def _has_tests_that_run_alone(file: str) -> bool:
    return "mark.alone" in (ROOT / file).read_text()


def _command(suite: Suite, files: Sequence[str], part: Part) -> str:
    return suite.command.format(files=" ".join(files), part=part.number, parts=part.count)


def _isolated(suite: Suite, command: str) -> str:
    prefix = OWN_MOUNTS if suite.uses_proxy else (*OWN_MOUNTS, *WITHOUT_PROXY)
    return f"{shlex.join(prefix)} {command}"
