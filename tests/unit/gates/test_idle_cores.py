"""The spare worker of the queue."""

import pytest
from tests.gates import idle_cores, job_queue
from tests.gates.idle_cores import IdleCores, Ticks, ticks_in
from tests.gates.job_queue import Job, State

STAT = """\
cpu  900 0 90 9000 9 0 0 0 0 0
cpu0 100 0 10 1000 1 0 0 0 50 0
cpu1 300 0 30 3000 3 0 0 0 0 0
cpu10 500 0 50 5000 5 0 0 0 0 0
ctxt 12345
"""


def test_only_the_cores_of_the_process_count():
    assert ticks_in(STAT, {0, 1}) == Ticks(idle=4000, total=4444)


@pytest.mark.parametrize(("idle", "expected"), [(0, False), (25, False), (26, True)])
def test_there_is_room_when_over_a_quarter_of_the_last_window_was_idle(monkeypatch, idle, expected):
    samples = iter([Ticks(9000, 10000), Ticks(9000 + idle, 10100)])
    monkeypatch.setattr(idle_cores, "_ticks", lambda: next(samples))
    monkeypatch.setattr(idle_cores, "WINDOW_SECONDS", 0)
    assert IdleCores().have_room() is expected


def test_the_spare_worker_starts_a_job_beside_the_others(monkeypatch, tmp_path):
    monkeypatch.setattr(job_queue, "RESULTS", tmp_path)
    flag = tmp_path / "flag"
    flag.touch()
    jobs = [Job("reader", f"sh -c 'until [ -s {flag} ]; do sleep 0.05; done'", 60), Job("writer", f"sh -c 'echo x > {flag}'", 60)]
    results = job_queue.run(jobs, 1, has_spare_worker=lambda: True)
    assert [result.state for result in results] == [State.PASSED, State.PASSED]
