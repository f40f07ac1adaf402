"""A pytest plugin that measures each test's time limit by a Deadline, so that a busy machine does not fail a test."""

import signal
import threading

import pytest

from moorings_core.base.patience import SHORTEST_WAIT, Deadline


@pytest.hookimpl(wrapper=True)
def pytest_timeout_set_timer(settings):
    is_set = yield
    if settings.method != "signal" or threading.current_thread() is not threading.main_thread():
        return is_set
    deadline = Deadline(settings.timeout)
    fail = signal.getsignal(signal.SIGALRM)

    def on_alarm(number, frame):
        __tracebackhide__ = True
        if deadline.has_passed:
            signal.setitimer(signal.ITIMER_REAL, settings.timeout)  # an event loop swallows what is raised in one of its callbacks
            fail(number, frame)
        else:
            signal.setitimer(signal.ITIMER_REAL, max(deadline.remaining, SHORTEST_WAIT))

    signal.signal(signal.SIGALRM, on_alarm)
    return is_set
