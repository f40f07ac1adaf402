"""Fair queuing: seats, queues, shuffle sharding."""

import asyncio
from collections import Counter

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.kubernetes.api.flowcontrol.fair_queuing import Limits, PriorityLevel, QueueFull, deal


@given(st.integers(0, 2**64), st.integers(1, 200), st.integers(1, 20))
def test_shuffle_sharding_is_deterministic_with_distinct_queues(flow, deck, hand):
    dealt = deal(flow, deck, hand)
    assert len(set(dealt)) == len(dealt) == min(hand, deck)
    assert all(0 <= card < deck for card in dealt)
    assert deal(flow, deck, hand) == dealt


@given(st.integers(1, 8), st.integers(1, 8), st.lists(st.tuples(st.integers(0, 5), st.integers(0, 3)), max_size=60))
def test_concurrency_is_limited_by_seats_and_all_admitted_requests_finish(seats, queues, requests):
    async def scenario():
        level = PriorityLevel(Limits(seats, queues, 2, 10))
        most = done = refused = 0

        async def one(flow, turns):
            nonlocal most, done, refused
            try:
                queue = await level.enter(flow, 60)
            except QueueFull:
                refused += 1
                return
            most = max(most, level.executing)
            for _ in range(turns):
                await asyncio.sleep(0)
            level.leave(queue, turns / 1000)
            done += 1

        await asyncio.gather(*(one(flow, turns) for flow, turns in requests))
        assert most <= seats
        assert done + refused == len(requests)
        assert (level.executing, level.queued) == (0, 0)

    asyncio.run(scenario())


@pytest.mark.security(15)
async def test_a_flood_of_one_flow_does_not_keep_another_waiting():
    level = PriorityLevel(Limits(1, 64, 1, 100))
    flood, other = 1, 2
    assert deal(flood, 64, 1) != deal(other, 64, 1)
    order = []

    async def one(flow):
        queue = await level.enter(flow, 60)
        order.append(flow)
        await asyncio.sleep(0)
        level.leave(queue, 0.01)

    tasks = [asyncio.create_task(one(flood)) for _ in range(50)]
    await asyncio.sleep(0)
    tasks += [asyncio.create_task(one(other)) for _ in range(5)]
    await asyncio.gather(*tasks)
    assert Counter(order[:12])[other] == 5


async def test_a_request_is_rejected_when_queues_are_full():
    level = PriorityLevel(Limits(1, 1, 1, 1))
    assert level.try_enter()
    waiting = asyncio.create_task(level.enter(7, 60))
    await asyncio.sleep(0)
    with pytest.raises(QueueFull, match="queue-full"):
        await level.enter(7, 60)
    level.leave(None, 0)
    level.leave(await waiting, 0)
    level.limit(Limits(0))
    with pytest.raises(QueueFull, match="concurrency-limit"):
        await level.enter(7, 60)


async def test_a_cancelled_request_leaves_its_queue():
    level = PriorityLevel(Limits(1, 1, 1, 5))
    assert level.try_enter()
    with pytest.raises(QueueFull, match="time-out"):
        await level.enter(7, 0.01)
    gone = asyncio.create_task(level.enter(7, 60))
    await asyncio.sleep(0)
    gone.cancel()
    await asyncio.gather(gone, return_exceptions=True)
    assert level.queued == 0
    level.leave(None, 0)
    assert level.executing == 0
    assert level.try_enter()


async def test_a_wide_request_waits_for_all_its_seats_and_blocks_its_successors():
    level = PriorityLevel(Limits(4, 1, 1, 10))
    assert level.try_enter(3)
    wide, narrow = (asyncio.create_task(level.enter(1, 60, width)) for width in (2, 1))
    await asyncio.sleep(0)
    assert (level.executing, level.queued, wide.done(), narrow.done()) == (3, 3, False, False)
    level.leave(None, 0.0, 3)
    queue = await wide
    level.leave(queue, 0.0, 2)
    level.leave(await narrow, 0.0)
    assert (level.executing, level.queued) == (0, 0)


async def test_a_request_wider_than_its_level_runs_alone():
    level = PriorityLevel(Limits(2, 1, 1, 10))
    assert level.try_enter()
    wide = asyncio.create_task(level.enter(1, 60, 5))
    await asyncio.sleep(0)
    assert not wide.done()
    level.leave(None, 0.0)
    level.leave(await wide, 0.0, 5)
    assert (level.executing, level.queued) == (0, 0)
    assert not PriorityLevel(Limits(0)).try_enter()


async def test_cancelling_a_wide_request_dispatches_smaller_ones_behind_it():
    level = PriorityLevel(Limits(4, 1, 1, 10))
    assert level.try_enter(3)
    wide = asyncio.create_task(level.enter(1, 60, 3))
    await asyncio.sleep(0)
    narrow = asyncio.create_task(level.enter(1, 60))
    await asyncio.sleep(0)
    wide.cancel()
    assert await narrow is not None
    assert level.executing == 4


async def test_demand_is_seats_in_use_and_waited_for():
    level = PriorityLevel(Limits(2, 1, 1, 10))
    assert level.try_enter(2)
    waiting = asyncio.create_task(level.enter(1, 60, 2))
    await asyncio.sleep(0)
    assert level.demand.take(0.0).peak == 4
    level.leave(None, 0.0, 2)
    level.leave(await waiting, 0.0, 2)
    level.demand.take(0.0)
    assert level.demand.take(0.0).peak == 0
