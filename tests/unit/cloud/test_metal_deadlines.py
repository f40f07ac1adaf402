"""A turn looks only at the holders that were heard or whose time is up."""

from __future__ import annotations

import random

from tests.bench.growth.meter import LineMeter

from moorings_cloud.metal.ownership import SILENCE, Ownership


async def lines_of_a_turn(holders):
    ownership, meter = Ownership("own", 0), LineMeter()
    for number in range(holders):
        ownership.hear(f"n{number}", {f"a{number}": 1}, 0, 0)

    async def turn(number):
        with meter.section("turn"):
            ownership.hear("n0", {"a0": 1}, 0, number / 100)
            ownership.tick(number / 100, 0)

    await meter.measure("heartbeat", ["turn"], turn)
    return meter.costs["turn"]["heartbeat"]


async def test_a_turn_does_not_grow_with_the_holders():
    assert await lines_of_a_turn(10) == await lines_of_a_turn(500) > 0


def test_exactly_the_silent_holders_lose_their_addresses():
    draw, ownership, now, heard = random.Random(1), Ownership("own", 0), 0.0, {}
    for _ in range(1000):
        now, name = now + draw.uniform(0, 0.1), f"n{draw.randrange(20)}"
        heard[name] = now
        ownership.hear(name, {name: 1}, 0, now)
        ownership.tick(now, now)
        assert set(filter(ownership.is_claimed, heard)) == {each for each, at in heard.items() if at >= now - SILENCE}
