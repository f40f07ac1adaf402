"""Back-off, and the retry loops that use it through a year of failures on a virtual clock."""

import asyncio
import logging
import selectors

import pytest

from moorings_cloud.controller.stack_queue import StackQueue
from moorings_core.base.backoff import Backoff
from moorings_core.base.supervise import supervise
from moorings_core.client.informer import Informer
from moorings_core.client.keyed_worker import KeyedWorker
from moorings_core.client.resources import PODS
from moorings_core.kubernetes.controllers.framework.controller_loop import ControllerLoop
from moorings_core.kubernetes.kubelet.pod_actions import RestartHistory, compute_pod_actions

from .kubelet.builders import observed, pod, run

YEAR = 365 * 86400


def test_delays_grow_up_to_their_limit():
    backoff = Backoff(0.5, 3)
    assert [backoff.delay(failures) for failures in (0, 1, 2, 3, 4, 1025, 10**30)] == [0.5, 0.5, 1, 2, 3, 3, 3]
    assert [backoff.after(delay) for delay in (0, 0.5, 2, 3)] == [0.5, 1, 3, 3]
    assert Backoff(1, 100, factor=4).delay(3) == 16


class Clock(selectors.SelectSelector):
    """A selector that advances the time instead of waiting."""

    now = 0.0

    def select(self, timeout=None):
        self.now += timeout + 1e-6  # after months, a float can't hold the loop's resolution of 1 ns
        return []


class VirtualLoop(asyncio.SelectorEventLoop):
    def __init__(self):
        self.clock = Clock()
        super().__init__(self.clock)

    def time(self):
        return self.clock.now


class Failing:
    """A controller, a client and a handler whose every call fails."""

    name = "failing"
    attempts = 0

    def watches(self):
        return []

    def reconcile(self, *arguments):
        self.attempts += 1
        raise ConnectionRefusedError("down")

    async def call(self, *arguments, **options):
        self.reconcile()

    list = call


def controller(failing):
    loop = ControllerLoop(failing, {}, None, None, clock=asyncio.get_running_loop().time)
    loop.queue.add(("default", "a"))
    return loop.run()


def keyed_worker(failing):
    worker = KeyedWorker("test", failing.call)
    worker.add("a")
    return worker.run()


def informer(failing):
    return Informer(failing, PODS).run()


def component(failing):
    return supervise("test", failing.call)


def cloud_stack(failing):
    queue = StackQueue(failing.call)
    queue.add("a")
    return queue.run()


LONGEST_DELAYS = {cloud_stack: 300, controller: 60, keyed_worker: 30, informer: 5, component: 10}


@pytest.fixture
def quiet():
    logging.disable()
    yield
    logging.disable(logging.NOTSET)


@pytest.mark.parametrize("retry_loop", LONGEST_DELAYS)
def test_a_retry_loop_keeps_its_pace(retry_loop, quiet):
    """Beyond 1,024 failures, where an unbounded power of two overflows."""
    delay = LONGEST_DELAYS[retry_loop]
    seconds = 1100 * delay
    failing = Failing()

    async def fail():
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(seconds):
                await retry_loop(failing)

    with asyncio.Runner(loop_factory=VirtualLoop) as runner:
        runner.run(fail())
    assert failing.attempts == pytest.approx(seconds / delay, rel=0.04)


def test_a_container_that_has_crashed_for_a_year_waits_the_longest_delay():
    history = RestartHistory()
    history.failures["main"] = YEAR // 300
    crash = run(state="exited", code=1)
    compute_pod_actions(pod(), observed(crash), {}, history, Backoff(10.0, 300.0), 0.0)
    assert history.not_before["main"] == crash.detail.finished + 300
