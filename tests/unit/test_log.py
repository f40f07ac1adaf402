"""How often a line is logged."""

from moorings_core.base import log
from moorings_core.base.log import RepeatFilter


def test_what_a_loop_meets_each_time_is_logged_when_it_is_new_and_once_a_minute(monkeypatch):
    now, lines = [0.0], []
    monkeypatch.setattr(log.time, "monotonic", lambda: now[0])
    waiting = RepeatFilter(lambda event, **fields: lines.append((now[0], fields["error"])))
    for tenth in range(1300):
        now[0] = tenth / 10
        waiting("waiting", error="no socket" if tenth else "no directory")
    assert lines == [(0.0, "no directory"), (0.1, "no socket"), (60.1, "no socket"), (120.1, "no socket")]
