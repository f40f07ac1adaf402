"""Both ways of running a program behave alike."""

import asyncio
import os
from functools import partial
from pathlib import Path

import pytest

from moorings_core.base import programs
from moorings_core.base.polling import poll
from moorings_testing.waiting import until


@pytest.fixture(params=["blocking", "async"])
def run(request):
    return programs.run_async if request.param == "async" else partial(asyncio.to_thread, programs.run)


def has_ended(pid_file):
    try:
        return not Path(f"/proc/{int(pid_file.read_text())}/cmdline").read_bytes()
    except (FileNotFoundError, ProcessLookupError):
        return True


async def test_input_and_output_may_be_large_and_need_not_be_text(run):
    data = b"\xff" * 1_000_000
    result = await run(["sh", "-c", "cat; echo problem >&2; exit 3"], input=data, timeout=60, check=False)
    assert result == (3, data, "problem\n")
    assert set(result.stdout) == {"\ufffd"}


@pytest.mark.parametrize("data", [None, b""])
async def test_a_program_without_input_does_not_wait_for_any(run, data):
    assert await run(["cat"], input=data, timeout=60) == (0, b"", "")


@pytest.mark.parametrize(("script", "reason"), [("echo a; echo b >&2; false", "b"), ("echo a; false", "a"), ("exit 7", "exit code 7")])
async def test_a_failure_names_the_command_and_the_reason(run, script, reason):
    with pytest.raises(programs.ProgramError) as failure:
        await run([Path("/bin/sh"), "-c", script], timeout=programs.NO_LIMIT)
    assert str(failure.value) == f"/bin/sh -c {script}: {reason}"
    assert failure.value.reason == reason


async def test_a_missing_program_is_an_error_even_without_check(run, tmp_path):
    with pytest.raises(FileNotFoundError):
        await run([tmp_path / "absent"], timeout=60, check=False)


async def test_a_timeout_is_an_error_even_without_check(run):
    with pytest.raises(programs.ProgramTimeout, match=r"^timed out after 0\.02 s: sleep 1000$"):
        await run(["sleep", "1000"], timeout=0.02, check=False)


@pytest.mark.parametrize(("script", "own_session"), [("echo $$ >pid; exec sleep 200", False), ("sleep 200 & echo $! >pid; wait", True)])
async def test_a_cancellation_kills_the_program_and_the_children_in_its_session(tmp_path, script, own_session):
    pid_file = tmp_path / "pid"
    pid_file.touch()
    descriptors = len(os.listdir("/proc/self/fd"))
    task = asyncio.create_task(programs.run_async(["sh", "-c", script], timeout=100, cwd=tmp_path, start_new_session=own_session))
    await until(pid_file.read_text)
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task
    await until(lambda: has_ended(pid_file))
    await until(lambda: len(os.listdir("/proc/self/fd")) <= descriptors, "the pipes are closed", timeout=5)


async def test_a_cancellation_during_the_start_kills_the_children_too(tmp_path):
    pid_file = tmp_path / "pid"
    pid_file.touch()
    command = ["sh", "-c", "sleep 200 & echo $! >pid; wait"]
    descriptors = len(os.listdir("/proc/self/fd"))
    task = asyncio.create_task(programs.run_async(command, timeout=100, cwd=tmp_path, start_new_session=True))
    while not poll(pid_file.read_text, 0.5, 0.01):  # it blocks the loop, so that the pipes are not connected yet
        await asyncio.sleep(0)
    task.cancel()
    await until(lambda: has_ended(pid_file), timeout=5)
    with pytest.raises(asyncio.CancelledError):
        await task
    await until(lambda: len(os.listdir("/proc/self/fd")) <= descriptors, "the pipes are closed", timeout=5)
