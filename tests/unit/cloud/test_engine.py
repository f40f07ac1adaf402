"""The engine of the clouds: plans, their execution, and what remains after failures and crashes."""

from __future__ import annotations

import dataclasses
import itertools

import pytest

from moorings_cloud.engine.errors import ForeignResource, OutcomeUnknown, QuotaExceeded
from moorings_cloud.engine.intents import ConfigMapIntents, Intent, NoIntents
from moorings_cloud.engine.inventory import GRACE, Inventory
from moorings_cloud.engine.model import Observed, Reference, Resource, ResourceKey
from moorings_cloud.engine.names import name_of
from moorings_cloud.engine.rate_limit import RateLimiter
from moorings_cloud.engine.stacks import StackError, Stacks
from moorings_testing import in_memory_api

from .memory_cloud import MemoryCloud

STACK = "default/web"


class Killed(BaseException):
    """Stands for the end of the process."""


def balancer(group="a", port=80, name="web"):
    return Resource("balancer", name, STACK, {"group": Reference("group", group), "port": port})


def group(name="a", members=("n1",), zone="z1"):
    return Resource("group", name, STACK, {"members": list(members), "zone": zone})


@pytest.fixture
async def stacks():
    found = Stacks(MemoryCloud(), NoIntents())
    await found.start()
    yield found
    found.close()


def cloud_of(stacks):
    return stacks._provider


async def test_what_others_refer_to_is_created_first_and_deleted_last(stacks):
    await stacks.apply(STACK, [balancer(), group()])
    assert cloud_of(stacks).writes == [("create", "a"), ("create", "web")]
    assert cloud_of(stacks).resources["balancer", "web"].spec["group"] == "group:1"
    await stacks.apply(STACK, [])
    assert cloud_of(stacks).writes[2:] == [("delete", "web"), ("delete", "a")]
    assert not cloud_of(stacks).resources


async def test_a_stack_that_is_as_it_should_be_costs_no_call(stacks):
    await stacks.apply(STACK, [balancer(), group()])
    cloud_of(stacks).calls.clear()
    await stacks.apply(STACK, [balancer(), group()])
    assert cloud_of(stacks).calls == []


async def test_mutable_fields_are_updated_in_place_and_others_keep_what_they_have(stacks):
    await stacks.apply(STACK, [group()])
    stacks.inventory.put(Observed("group", "a", STACK, {"members": ["n1"], "zone": "z1", "note": "by hand"}, {"id": "group:1"}))
    (step,) = stacks.plan(STACK, [group(members=["n1", "n2"])])
    assert (step.verb, step.fields, step.reason) == ("update", ("members",), "members differs")
    assert stacks.plan(STACK, [group()]) == []


async def test_the_new_group_serves_before_the_old_one_is_deleted(stacks):
    await stacks.apply(STACK, [balancer(), group()])
    cloud_of(stacks).calls.clear()
    await stacks.apply(STACK, [balancer("b"), group("b", zone="z2")])
    assert cloud_of(stacks).writes == [("create", "b"), ("update", "web"), ("delete", "a")]


async def test_a_field_that_is_immutable_replaces_the_resource_and_what_needs_it(stacks):
    await stacks.apply(STACK, [balancer(), group()])
    cloud_of(stacks).calls.clear()
    await stacks.apply(STACK, [balancer(port=443), group()])
    assert cloud_of(stacks).writes == [("delete", "web"), ("create", "web")]


async def test_what_refers_to_a_resource_follows_when_that_is_found_elsewhere(stacks):
    await stacks.apply(STACK, [balancer(), group()])
    groups = cloud_of(stacks).types["group"]
    keep = groups.update
    groups.update = lambda *args: dataclasses.replace(keep(*args), outputs={"id": "group:moved"})
    await stacks.apply(STACK, [balancer(), group(members=["n2"])])
    assert cloud_of(stacks).resources["balancer", "web"].spec["group"] == "group:moved"


async def test_a_failed_step_keeps_the_old_resources_and_costs_only_what_needs_it(stacks):
    await stacks.apply(STACK, [balancer(), group()])

    def refuse(verb, name, when):
        if (verb, name, when) == ("create", "b", "before"):
            raise QuotaExceeded("groups: 1 of 1 in use")

    cloud_of(stacks).fail = refuse
    with pytest.raises(StackError, match="1 of 1 in use"):
        await stacks.apply(STACK, [balancer("b"), group("b"), group("c")])
    assert {key.name for key in cloud_of(stacks).resources} == {"a", "c", "web"}
    await stacks.apply(STACK, [])
    assert not cloud_of(stacks).resources, "a quota that is reached keeps nothing from being deleted"


async def test_an_answer_that_is_lost_makes_no_second_resource(stacks):
    def lose(verb, name, when):
        if when == "after":
            cloud_of(stacks).fail = lambda *_: None
            raise OutcomeUnknown("the connection was reset")

    cloud_of(stacks).fail = lose
    await stacks.apply(STACK, [balancer(), group()])
    assert len(cloud_of(stacks).resources) == 2
    assert cloud_of(stacks).writes.count(("create", "a")) == 1


@pytest.mark.parametrize(("owned", "stack", "text"), [(False, STACK, "was not created by this cluster"), (True, "x/y", "belongs to x/y")])
async def test_a_resource_of_somebody_else_with_the_same_name_is_left_as_it_is(stacks, owned, stack, text):
    foreign = Observed("group", "a", stack, {"members": ["theirs"]}, {"id": "group:0"}, owned=owned)
    cloud_of(stacks).resources[foreign.key] = foreign
    with pytest.raises(StackError, match=text) as raised:
        await stacks.apply(STACK, [group()])
    assert isinstance(raised.value.errors[0], ForeignResource)
    assert cloud_of(stacks).resources == {foreign.key: foreign}


async def test_a_crash_at_every_call_ends_in_the_same_state():
    """The process ends before or after each call of a scenario; another one goes on with what it finds."""
    states = [[balancer(), group()], [balancer("b"), group("b", zone="z2")], []]

    async def scenario(cloud, crash):
        calls = itertools.count()

        def maybe(verb, name, when):
            if next(calls) == crash:
                raise Killed

        for desired in states:
            cloud.fail = maybe
            while True:
                stacks = Stacks(cloud, NoIntents())
                try:
                    await stacks.start()
                    await stacks.apply(STACK, desired)
                    break
                except* Killed:
                    pass  # the next process goes on
                finally:
                    stacks.close()
            yield {key: (one.spec["group"] if key.type == "balancer" else one.spec["zone"]) for key, one in cloud.resources.items()}
        assert crash is None or next(calls) > crash, "the crash never came"

    def shape(found):
        return sorted((str(key), isinstance(value, str)) for key, value in found.items())

    reference = [shape(state) async for state in scenario(MemoryCloud(), None)]
    assert reference[-1] == []
    for crash in range(14):
        assert [shape(state) async for state in scenario(MemoryCloud(), crash)] == reference, crash


async def test_lists_that_lag_neither_hide_what_was_made_nor_bring_back_what_was_deleted():
    now = [100.0]
    inventory = Inventory(lambda: now[0])
    old, new = (Observed("group", name, STACK, {}, {"id": name}) for name in ("old", "new"))
    inventory.replace({"group": [old]}, now[0])
    inventory.put(new)
    inventory.drop(old.key)
    inventory.replace({"group": [old]}, now[0])
    assert inventory.stack(STACK) == [new]
    now[0] += GRACE
    inventory.replace({"group": [old]}, now[0])
    assert inventory.stack(STACK) == [old]
    inventory.replace({"group": []}, now[0])
    assert not inventory.stacks


async def test_intents_are_durable_before_the_call_and_settled_by_the_next_process():
    async with in_memory_api() as api:
        cloud, intents = MemoryCloud(), ConfigMapIntents(api.client)
        noted = []

        def remember(verb, name, when):
            if when == "before":
                noted.append(name)
                raise Killed

        cloud.fail = remember
        stacks = Stacks(cloud, intents)
        await stacks.start()
        with pytest.raises(BaseExceptionGroup):
            await stacks.apply(STACK, [group()])
        stacks.close()
        (left,) = await ConfigMapIntents(api.client).pending()
        assert left[:3] == ("create", "group", "a")
        again = Stacks(cloud, ConfigMapIntents(api.client))
        await again.start()
        assert cloud.settled == [left]
        cloud.fail = lambda *_: None
        await again.apply(STACK, [group()])
        again.close()


async def test_intents_that_come_together_are_written_together():
    import asyncio

    async with in_memory_api() as api:
        intents = ConfigMapIntents(api.client)
        await intents.note([Intent("create", "group", "first", "t0")])
        before = api.core.store.revision
        await asyncio.gather(*(intents.note([Intent("create", "group", f"g{n}", f"t{n}")]) for n in range(1, 50)))
        assert len(await intents.pending()) == 50
        assert api.core.store.revision - before <= 2


def test_names_are_valid_and_differ_by_facts():
    long = name_of("a" * 80, "Web_Front.end", facts=["uid-1"], limit=32)
    assert len(long) <= 32
    assert long.startswith("k8s-aaaa")
    assert name_of("default", "web", facts=["uid-1"], limit=32) != name_of("default", "web", facts=["uid-2"], limit=32)
    assert name_of("", "--", facts=1, limit=32).count("-") == 1


def test_throttling_halves_the_rate_and_deletions_have_a_share_of_their_own():
    now, slept = [0.0], []

    def sleep(seconds):
        slept.append(seconds)
        now[0] += seconds

    limiter = RateLimiter(10, 10, lambda: now[0], sleep)
    for _ in range(8):
        limiter.wait()
    assert not slept
    limiter.wait(deletes=True)
    assert not slept, "deletions may use what is reserved"
    limiter.wait()
    assert slept
    limiter.throttled()
    assert limiter.rate == pytest.approx(5, abs=0.2)
    for _ in range(20):
        limiter.throttled()
    assert limiter.rate == pytest.approx(5, abs=0.2), "twenty threads were refused at the same moment"
    now[0] += 120
    limiter.wait()
    assert limiter.rate == 10


def test_keys_are_shown_as_type_and_name():
    assert str(ResourceKey("group", "a")) == "group/a"
