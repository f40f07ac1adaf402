"""The queue's order and limits, and how the tiers end and resume."""

import errno
import os
import sys
import time

import pytest
from tests.gates import __main__ as runner
from tests.gates import durations, job_queue, jobs, progress, quarantine, report
from tests.gates.job_queue import Budget, Job, State
from tests.gates.suite import ROOT, Suite

from moorings_core.base.release import VERSION


@pytest.fixture(autouse=True)
def own_results(tmp_path, monkeypatch):
    monkeypatch.setattr(job_queue, "RESULTS", tmp_path / "results")
    monkeypatch.setattr(job_queue, "ROOT", tmp_path)
    monkeypatch.setattr(job_queue, "POLL_SECONDS", 0.005)
    monkeypatch.setattr(progress, "FILE", tmp_path / "results/release.jsonl")
    monkeypatch.setattr(progress, "source_identity", lambda: "first")
    monkeypatch.setattr(jobs, "OWN_MOUNTS", ())
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    for name in progress.SELECTING:
        monkeypatch.delenv(name, raising=False)


def job(name, script, limit=60, **options):
    return Job(name, f"sh -c '{script}'", limit, **options)


def states(results):
    return {result.job.name: result.state for result in results}


def tiers(monkeypatch, own=(), release=()):
    monkeypatch.setattr(runner, "OWN", own)
    monkeypatch.setattr(runner, "RELEASE", release)
    monkeypatch.setattr(runner, "SUITES", (*own, *release))


def fails(monkeypatch, *words):
    monkeypatch.setattr(sys, "argv", ["runner", *words])
    try:
        runner.main()
    except SystemExit as end:
        return bool(end.code)
    return False


def test_a_free_worker_takes_the_next_job_while_another_is_busy(tmp_path):
    os.mkfifo(tmp_path / "pipe")
    results = job_queue.run([job("reader", "cat pipe"), job("failing", "exit 1"), job("writer", "echo > pipe")], workers=2)
    assert states(results) == {"reader": State.PASSED, "failing": State.FAILED, "writer": State.PASSED}


def test_nothing_runs_beside_a_job_that_needs_the_machine_alone(monkeypatch):
    events = []

    class Noted(job_queue._Process):
        def __init__(self, job, is_live):
            events.append(f"start {job.name}")
            super().__init__(job, is_live)

    monkeypatch.setattr(job_queue, "_Process", Noted)
    selection = [job("a", "true"), job("b", "true", is_alone=True), job("c", "true")]
    job_queue.run(selection, workers=4, on_result=lambda result: events.append(f"end {result.job.name}"))
    assert events == ["start a", "end a", "start b", "end b", "start c", "end c"]


def test_a_job_that_hangs_fails_even_if_it_ignores_the_interruption(monkeypatch):
    monkeypatch.setattr(job_queue, "CLEANUP_SECONDS", 0.05)
    [result] = job_queue.run([job("hanging", 'trap "" INT; exec sleep 1000', limit=0.05)], workers=2)
    assert (result.state, result.is_failure) == (State.TIMED_OUT, True)


def test_a_job_that_no_signal_ends_does_not_hold_up_the_run(monkeypatch, capsys):
    started = []

    class Noted(job_queue._Process):
        def __init__(self, job, is_live):
            super().__init__(job, is_live)
            started.append(self._process)

    monkeypatch.setattr(job_queue, "_Process", Noted)
    monkeypatch.setattr(job_queue, "CLEANUP_SECONDS", 0.05)
    monkeypatch.setattr(job_queue, "DYING_SECONDS", 0.05)
    monkeypatch.setattr(job_queue.os, "killpg", lambda *_: None)
    results = job_queue.run([job("stuck", "sleep 1000", limit=0.05)], workers=2)
    with started[0] as process:
        process.kill()
    assert states(results) == {"stuck": State.TIMED_OUT}
    assert f"process {process.pid} outlives SIGKILL" in capsys.readouterr().out


def test_jobs_after_the_last_start_are_left_out(tmp_path):
    [result] = job_queue.run([job("late", "touch ran")], 2, Budget(last_start=time.time()))
    assert (result.state, result.is_failure, (tmp_path / "ran").exists()) == (State.LEFT_OUT, False, False)


def pytest_job(directory, code):
    (directory / "test_a.py").write_text(f"import os, pathlib, signal, time\n{code}")
    variables = f"PYTHONPATH={ROOT} PYTEST_DISABLE_PLUGIN_AUTOLOAD=1 PYTEST_ADDOPTS="
    return Job("tests", f"env {variables} {sys.executable} -m pytest -q -p tests.gates.verdict test_a.py", 60)


@pytest.mark.parametrize(("first", "state"), [("pass", State.LEFT_OUT), ("assert False", State.FAILED)])
def test_a_job_is_cut_at_the_end_of_the_budget_but_keeps_its_failures(tmp_path, monkeypatch, first, state):
    monkeypatch.setattr(job_queue, "CLEANUP_SECONDS", 0.05)
    stuck = "signal.signal(signal.SIGINT, signal.SIG_IGN); pathlib.Path('started').touch(); time.sleep(1000)"
    tests = pytest_job(tmp_path, f"def test_first(): {first}\ndef test_stuck(): {stuck}")
    started = tmp_path / "started"
    clock = type("Clock", (), {"time": lambda: 1000 * started.exists(), "monotonic": time.monotonic, "sleep": time.sleep})
    monkeypatch.setattr(job_queue, "time", clock)
    assert states(job_queue.run([tests], 2, Budget(last_start=500, end=1000))) == {"tests": state}


@pytest.mark.parametrize(("body", "state"), [("pass", State.PASSED), ("os._exit(0)", State.FAILED)])
def test_pytest_has_to_reach_its_end(tmp_path, body, state):
    assert states(job_queue.run([pytest_job(tmp_path, f"def test(): {body}")], 2)) == {"tests": state}


@pytest.mark.parametrize("workers", [1, 2])
def test_output_is_printed_once_and_kept(capsys, workers):
    [result] = job_queue.run([job("talking", "echo a line")], workers)
    assert (capsys.readouterr().out.count("a line"), result.job.log.read_text()) == (1, "a line\n")


def test_an_interrupted_queue_waits_for_its_jobs_and_shows_their_output(tmp_path, capsys):
    os.mkfifo(tmp_path / "pipe")
    tidy = job("tidy", 'trap "echo cleaned up; exit" INT; echo > pipe; while sleep 0.01; do :; done')

    def interrupt(_):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        job_queue.run([tidy, job("other", "cat pipe")], 2, on_result=interrupt)
    assert "cleaned up\n== tidy: left out" in capsys.readouterr().out


@pytest.mark.parametrize("code", [errno.EPIPE, errno.EIO], ids=["tee has ended", "the terminal is closed"])
def test_an_interrupted_queue_ends_its_jobs_when_it_cannot_print(tmp_path, monkeypatch, code):
    script = 'trap "sleep {1}; touch {0}.cleaned; exit" INT; echo > {0}; for i in $(seq 3000); do sleep 0.01; done'
    for name in "ab":
        os.mkfifo(tmp_path / name)
    selection = [job("a", script.format("a", 0)), job("b", script.format("b", 0.1)), job("other", "cat a b")]

    class Closed:
        def write(self, _):
            raise OSError(code, os.strerror(code))

    def interrupt(_):
        patch.setattr(sys, "stdout", Closed())
        raise KeyboardInterrupt

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        job_queue.run(selection, 3, on_result=interrupt)
    assert {file.stem for file in tmp_path.glob("*.cleaned")} == {"a", "b"}


@pytest.mark.parametrize(
    ("words", "is_failure"),
    [
        *((words, False) for words in ("own good", "release good", "all good", "all good/own", "all good/all")),
        *(
            (words, True)
            for words in ("own", "release", "all", "all bad/all", "all bad/own", "all bad/release", "all misspelled", "own good/release")
        ),
    ],
)
def test_tiers_and_areas(monkeypatch, words, is_failure):
    own, release = (
        [Suite("good", name, command="true", setup=""), Suite("bad", name, command="false", setup="")] for name in ("own", "release")
    )
    tiers(monkeypatch, own, release)
    assert fails(monkeypatch, *words.split()) == is_failure


@pytest.mark.parametrize("tier", ["own", "release"])
def test_a_failed_set_up_fails_the_tier(monkeypatch, tmp_path, tier):
    monkeypatch.setattr(runner, "ROOT", tmp_path)
    tiers(monkeypatch, **{tier: [Suite("good", "a", command="touch ran", setup="absent")]})
    assert fails(monkeypatch, tier)
    assert not (tmp_path / "ran").exists()


def test_with_workers_the_parts_of_a_suite_run_side_by_side(monkeypatch, tmp_path):
    os.mkfifo(tmp_path / "pipe")
    command = "sh -c 'if [ {part} = 1 ]; then cat pipe; else echo > pipe; fi'"
    tiers(monkeypatch, release=[Suite("long", "a", command=command, parts=2, minutes=0.5, setup="")])
    assert not fails(monkeypatch, "release", "--workers=2")


def test_the_release_tier_resumes_after_the_parts_that_passed_with_the_same_source(monkeypatch, tmp_path):
    command = "sh -c 'echo {part} >> runs; test {part} != 2 -o -e repaired'"
    tiers(monkeypatch, release=[Suite("long", "a", command=command, parts=3, setup="")])
    assert fails(monkeypatch, "release")
    (tmp_path / "repaired").touch()
    assert not fails(monkeypatch, "release")
    assert not fails(monkeypatch, "release")
    assert (tmp_path / "runs").read_text().split() == ["1", "2", "3", "2"]
    monkeypatch.setattr(progress, "source_identity", lambda: "second")
    assert not fails(monkeypatch, "release")
    assert (tmp_path / "runs").read_text().split()[4:] == ["1", "2", "3"]
    monkeypatch.setattr(progress, "source_identity", lambda: "first")
    assert not fails(monkeypatch, "release")
    assert len((tmp_path / "runs").read_text().split()) == 7
    assert {record.source: record.failed for record in progress.saved()} == {"first": ["long/a 2/3"], "second": []}


@pytest.mark.parametrize("damage", [b'{"source": "fir', b"[]", b"\xff", b'{"source": "first", "job": "long/a"}'])
def test_a_damaged_line_loses_no_other_result(monkeypatch, tmp_path, damage):
    tiers(monkeypatch, release=[Suite("long", "a", command="echo run >> runs", setup="")])
    progress.FILE.parent.mkdir()
    progress.FILE.write_bytes(damage)
    assert not fails(monkeypatch, "release")
    assert not fails(monkeypatch, "release")
    assert (tmp_path / "runs").read_text() == "run\n"


def test_a_pass_of_selected_tests_or_of_edited_source_is_no_pass_of_the_suite(monkeypatch, tmp_path):
    runs = tmp_path / "runs"
    tiers(monkeypatch, release=[Suite("long", "a", command="echo run >> runs", setup="")])
    monkeypatch.setenv("PYTEST_ADDOPTS", "-k one")
    assert not fails(monkeypatch, "release")
    monkeypatch.delenv("PYTEST_ADDOPTS")
    monkeypatch.setattr(progress, "source_identity", lambda: "edited" if runs.read_text().count("run") == 2 else "first")
    assert fails(monkeypatch, "release")
    runs.write_text("")
    assert not fails(monkeypatch, "release")
    assert runs.read_text() == "run\n"


@pytest.fixture
def page(tmp_path, monkeypatch):
    file = tmp_path / "page.md"
    file.write_text(f"before\n{report.START}{report.END}after\n")
    monkeypatch.setattr(report, "PAGE", file)
    return file


def test_the_report_shows_each_suites_last_result_and_hides_no_failure(monkeypatch, tmp_path, page):
    commands = {"sound": "true", "unreliable": "sh -c 'test -e seen || ! touch seen'", "broken": "test {part} = 1", "unused": "true"}
    tiers(monkeypatch, release=[Suite("long", name, command=command, parts=2, setup="") for name, command in commands.items()])
    monkeypatch.setattr(progress, "source_identity", lambda: "a" * 40)
    assert not fails(monkeypatch, "release", "long/sound")
    assert not fails(monkeypatch, "report")
    monkeypatch.setattr(progress, "source_identity", lambda: "b" * 40)
    assert fails(monkeypatch, "release", "long/unreliable", "long/broken")
    assert not fails(monkeypatch, "release", "long/unreliable")
    assert not fails(monkeypatch, "report")
    lines = page.read_text().splitlines()
    assert (lines[0], lines[-1]) == ("before", "after")
    assert [[cell.strip() for cell in line.split("|")[1:5]] for line in lines if "`" in line] == [
        ["`long/sound`", "passed", "aaaaaaaa", VERSION],
        ["`long/unreliable`", "passed, after a failure", "bbbbbbbb", VERSION],
        ["`long/broken`", "**failed**", "bbbbbbbb", VERSION],
        ["`long/unused`", "not run", "", ""],
    ]


def test_a_suite_whose_set_up_fails_is_reported_as_failed(monkeypatch, tmp_path, page):
    monkeypatch.setattr(runner, "ROOT", tmp_path)
    monkeypatch.setattr(progress, "source_identity", lambda: "a" * 40)
    tiers(monkeypatch, release=[Suite("long", "a", command="true", setup="absent")])
    assert fails(monkeypatch, "release")
    assert not fails(monkeypatch, "report")
    assert "| `long/a` | **failed** | aaaaaaaa |" in page.read_text()


def test_a_suite_that_was_interrupted_is_not_reported_as_passed(page):
    report.publish([Suite("long", "a", command="true", parts=3)], [progress.Record("c" * 40, {"long/a 1/3": 61}, version="1.0")])
    assert "| `long/a` | 1 of 3 parts passed | cccccccc | 1.0 |  |" in page.read_text()


@pytest.mark.parametrize("source", ["", "a" * 40 + "+0123456789ab", "a" * 40 + " PYTEST_ADDOPTS=-k one"])
def test_results_that_nobody_can_repeat_are_not_reported(page, source):
    before = page.read_text()
    with pytest.raises(report.NotPublishable):
        report.publish([Suite("long", "a", command="true")], [progress.Record(source, {"long/a": 1})])
    assert page.read_text() == before


def test_each_release_suite_has_its_own_limit():
    suite = Suite("vm", "slow", command="run {part}/{parts}", parts=2, minutes=125)
    assert [(job.command.strip(), job.limit) for job in jobs.in_parts(suite)] == [("run 1/2", 7500), ("run 2/2", 7500)]
    assert [(job.command, job.limit) for job in jobs.in_parts(suite, "word")] == [("run 1/1 word", 15000)]


def test_durations_are_summed_by_file_even_for_inherited_tests(tmp_path):
    cases = [("tests.a.test_b", 1), ("tests.a.test_b.TestC", 2), ("tests.test_d", 4)]
    text = "".join(f'<testcase classname="{name}" time="{seconds}"/>' for name, seconds in cases)
    (tmp_path / "report.xml").write_text(f"<testsuite>{text}</testsuite>")
    assert durations.in_reports([tmp_path / "report.xml"]) == {"tests/a/test_b.py": 3, "tests/test_d.py": 4}


def test_every_run_prints_the_quarantine(monkeypatch, capsys):
    monkeypatch.setitem(quarantine.QUARANTINE, "tests/test_a.py::test_b", "a race in the kernel")
    tiers(monkeypatch, [Suite("good", "a", command="true", setup="")])
    assert not fails(monkeypatch, "own")
    assert "tests/test_a.py::test_b: a race in the kernel" in capsys.readouterr().out
