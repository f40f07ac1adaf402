"""The queue: priority, then age; back-off; the parked wait for the world to change."""

from moorings_core.kubernetes.scheduler.scheduling_queue import EARLY_SECONDS, FLUSH_AFTER, MAX_EARLY, SchedulingQueue
from moorings_core.ports.objects import Key

from .objects import pod


def put(queue, name, now, priority=0):
    queue.put(Key("d", name), pod(name, priority=priority), now)


def names(queue, now):
    found = []
    while (waiting := queue.pop(now)) is not None:
        found.append(waiting.key.name)
    return found


def test_higher_priority_first_then_older_first():
    queue = SchedulingQueue()
    put(queue, "old", 1)
    put(queue, "young", 2)
    put(queue, "urgent", 3, priority=10)
    assert names(queue, 4) == ["urgent", "old", "young"]


def test_unschedulable_pods_wait_for_a_cluster_change_with_doubling_back_off():
    queue = SchedulingQueue()
    put(queue, "a", 0)
    now, delays = 0.0, []
    for _ in range(6):
        waiting = queue.pop(now)
        queue.unschedulable(waiting, now)
        assert queue.next_time(now) is None
        queue.retry_unschedulable(now)
        delays.append(queue.next_time(now))
        assert queue.pop(now) is None
        now += delays[-1]
    assert delays == [1, 2, 4, 8, 10, 10]


def test_a_pod_whose_back_off_has_passed_is_retried_at_once():
    queue = SchedulingQueue()
    put(queue, "a", 0)
    queue.unschedulable(queue.pop(0), 0)
    queue.retry_unschedulable(5)
    assert queue.next_time(5) == 0


def test_a_changed_pod_is_retried():
    queue = SchedulingQueue()
    put(queue, "a", 0)
    queue.unschedulable(queue.pop(0), 0)
    put(queue, "a", 3)
    assert names(queue, 3) == ["a"]


def test_a_dropped_pod_is_never_popped_again():
    queue = SchedulingQueue()
    put(queue, "a", 0)
    put(queue, "b", 0)
    taken = queue.pop(0)
    for name in "ab":
        queue.drop(Key("d", name))
    queue.unschedulable(taken, 0)
    queue.retry_unschedulable(100)
    assert names(queue, 100) == []
    assert len(queue) == 0


def test_the_flush_retries_pods_after_a_missed_event():
    queue = SchedulingQueue()
    put(queue, "a", 0)
    queue.unschedulable(queue.pop(0), 0)
    assert queue.flush(FLUSH_AFTER - 1) == 0
    assert queue.flush(FLUSH_AFTER) == 1
    assert names(queue, FLUSH_AFTER) == ["a"]


def test_a_cluster_change_while_a_pod_is_being_scheduled_is_not_missed():
    queue = SchedulingQueue()
    put(queue, "a", 0)
    put(queue, "b", 0)
    first, second = queue.pop(0), queue.pop(0)
    queue.retry_unschedulable(0)
    put(queue, "b", 0)
    queue.unschedulable(first, 0)
    queue.unschedulable(second, 0)
    assert queue.next_time(0) == 1
    assert sorted(names(queue, 1)) == ["a", "b"]


def test_held_pods_are_retried_only_when_released():
    queue = SchedulingQueue()
    put(queue, "a", 0)
    queue.hold(queue.pop(0), 0)
    queue.retry_unschedulable(1)
    assert queue.pop(1) is None
    assert queue.next_time(1) is None
    queue.release(Key("d", "a"))
    assert queue.pop(1).attempts == 1, "nothing has failed: no back-off grows"
    queue.release(Key("d", "unknown"))
    assert queue.pop(1) is None, "one that is being decided on is not released"


def test_held_pods_are_retried_after_the_flush_timeout():
    queue = SchedulingQueue()
    put(queue, "a", 0)
    queue.hold(queue.pop(0), 0)
    assert queue.flush(FLUSH_AFTER) == 1
    assert names(queue, FLUSH_AFTER) == ["a"]


def test_a_few_woken_pods_do_not_wait_for_the_end_of_their_back_off():
    def due(pods: int) -> float:
        queue = SchedulingQueue(5, 10, pops_early=True)
        for number in range(pods):
            queue.put(Key("d", str(number)), {"spec": {}}, 0)
            queue.unschedulable(queue.pop(0), 0)
        queue.retry_unschedulable(0)
        return round(queue.next_time(0), 6)

    assert (due(MAX_EARLY), due(MAX_EARLY + 1)) == (EARLY_SECONDS, 5)


def test_only_a_change_of_nodes_wakes_a_pod_that_the_nodes_alone_reject():
    queue = SchedulingQueue()
    queue.put(Key("d", "p"), {"spec": {}}, 0)
    queue.unschedulable(queue.pop(0), 0, by_nodes_alone=True)
    queue.retry_unschedulable(5, nodes_changed=False)
    assert queue.pop(5) is None
    queue.retry_unschedulable(5)
    assert queue.pop(5) is not None
