"""The driver: a write that is refused is reported and tried again, and timers of objects that are gone do not pile up."""

from __future__ import annotations

import asyncio

from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.kubernetes.simulated_nodes.driver import BATCH, Driver, Step
from moorings_core.ports.client import Create
from moorings_core.ports.objects import Key
from moorings_testing import config_map, until

from .support import seen

KEY, OBJECT = Key("", "a"), {"metadata": {"name": "a", "uid": "u"}}


async def test_a_refused_write_is_reported_and_tried_again_and_the_next_ones_wait_for_it(api):
    reasons, wanted = [], ["NOT VALID"]
    step = Step("make", 0, lambda obj, now: [Create(CONFIG_MAPS, config_map(name)) for name in (wanted[0], "second")])
    driver = Driver(api.client, {KEY: OBJECT}, lambda obj, now: step, lambda obj, reason: reasons.append(reason))
    driver.touch(KEY)
    task = asyncio.create_task(driver.run())
    await until(lambda: reasons)
    assert "NOT VALID" in reasons[0] and not (await api.client.list(CONFIG_MAPS, "default")).items
    wanted[0] = "first"
    await seen(api, CONFIG_MAPS, "second")
    task.cancel()


async def test_timers_of_objects_that_are_gone_are_dropped(api):
    objects, planned = {}, []
    driver = Driver(api.client, objects, lambda obj, now: planned.append(obj) or Step("end", 86400, lambda obj, now: ()), print)
    task = asyncio.create_task(driver.run())
    for turn in range(6):
        gone = list(objects)
        objects.clear()
        objects |= {Key("", f"{turn}-{i}"): OBJECT for i in range(BATCH)}
        for key in (*gone, *objects):
            driver.touch(key)
        await until(lambda turn=turn: len(planned) == (turn + 1) * BATCH)
    task.cancel()
    assert BATCH <= len(driver._timers) <= 3 * BATCH
