"""Time limits stretch while the machine is overloaded, and still end."""

import asyncio
import subprocess
import time
from types import SimpleNamespace

import pytest

from moorings_core.base import patience
from moorings_core.base.patience import Deadline


@pytest.fixture
def machine(tmp_path, monkeypatch):
    """Return a function that sets the clock and the seconds of stalls."""
    clock = SimpleNamespace()

    def set_times(now, cpu=0, io=0):
        clock.monotonic = lambda: now
        for resource, seconds in {"cpu": cpu, "io": io}.items():
            averages = "avg10=0.00 avg60=0.00 avg300=0.00"
            (tmp_path / resource).write_text(f"some {averages} total={seconds * 10**6}\nfull {averages} total=0\n")

    monkeypatch.setattr(patience, "PRESSURE", tmp_path)
    monkeypatch.setattr(patience, "time", clock)
    return set_times


@pytest.fixture
def overloaded(monkeypatch):
    monkeypatch.setattr(patience, "stalled_seconds", lambda _: time.monotonic())


@pytest.mark.parametrize(
    ("elapsed", "cpu", "io", "remaining"),
    [(4, 0, 0, 6), (10, 0, 0, 0), (10, 5, 0, 4), (10, 0, 5, 4), (10, 5, 5, 4), (45, 45, 0, 1), (51, 51, 51, 0), (51, 99, 0, 0)],
)
def test_most_of_a_stall_does_not_count(machine, elapsed, cpu, io, remaining):
    machine(1000, cpu=70, io=30)
    deadline = Deadline(10)
    machine(1000 + elapsed, cpu=70 + cpu, io=30 + io)
    assert deadline.remaining == pytest.approx(remaining)
    assert deadline.has_passed == (remaining == 0)


@pytest.mark.parametrize(("look", "waited", "pause"), [(0.001, 100, 0.1), (0.5, 0.5, 0.1), (0.5, 5, 0.5), (0.5, 100, 1.5), (5, 100, 2)])
def test_only_costly_looks_in_a_long_wait_become_rarer(machine, look, waited, pause):
    machine(0)
    polling = patience.Polling(0.1)
    now = 0
    while now < waited:
        machine(now + look)
        last = polling.next_pause()
        now += look + last
    assert last == pytest.approx(pause, rel=0.2)


def test_without_pressure_files_the_ordinary_clock_counts(machine, monkeypatch, tmp_path):
    monkeypatch.setattr(patience, "PRESSURE", tmp_path / "absent")
    machine(0)
    deadline = Deadline(10)
    machine(9, cpu=9)
    assert deadline.remaining == 1


async def test_an_await_gets_more_time_and_still_ends(overloaded):
    start = time.monotonic()
    with pytest.raises(TimeoutError):
        await patience.wait_for(asyncio.Event().wait(), 0.02)
    assert time.monotonic() - start >= 0.09


def test_a_command_gets_more_time_and_is_killed_in_the_end(overloaded):
    start = time.monotonic()
    with pytest.raises(subprocess.TimeoutExpired, match=r"0\.02 seconds"):
        patience.run(["sleep", "1000"], 0.02)
    assert time.monotonic() - start >= 0.09


def test_a_command_gets_its_input_and_returns_its_output():
    done = patience.run(["sh", "-c", "cat; echo problem >&2; exit 3"], 30, "text")
    assert (done.returncode, done.stdout, done.stderr) == (3, "text", "problem\n")
