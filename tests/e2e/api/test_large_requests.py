"""Expensive requests of one client, within the limits, do not delay others."""

from __future__ import annotations

import asyncio
import statistics
from collections import defaultdict
from typing import NamedTuple

import pytest

from moorings_core.base import patience

from .api_process import ApiProcess
from .large_bodies import CORE, JSON, MAPS, MERGE, PATCH, PODS, REVIEWS, SPACE, YAML, Case, custom, many, named
from .raw_client import Client

STANDSTILL_SECONDS = 0.05
LONGER = {"map": 0.1}
"""Collecting an object with 12,000 owners stalls the loop for 25 to 62 ms"""
USUAL_SECONDS = 0.2
SAMPLES = 5
QUIETLY = f"{REVIEWS}?fieldValidation=Ignore"  # a warning for each key would be more headers than this client reads
KEYS = b'"data":{' + many(b'"%(i)x":"x"', 60_000) + b"}"
WORST = [
    Case("YAML, nested", "POST", REVIEWS, YAML, b"a: " + b"[" * 1_000_000),
    Case("YAML, short keys", "POST", QUIETLY, YAML, b"".join(b"k%d: 1\n" % number for number in range(30_000))),
    Case("YAML, lines", "POST", REVIEWS, YAML, b"a: |\n" + b"  a line\n" * 200_000),
    Case("JSON, short values", "POST", REVIEWS, JSON, b'{"a":[' + many(b"[]", 150_000) + b"]}"),
    Case("JSON, broken at its end", "POST", REVIEWS, JSON, b"{" + b'"a":"b",' * 100_000 + b"!"),
    Case(
        "copies that double",
        "PATCH",
        f"{MAPS}/large",
        PATCH,
        b'[{"op":"add","path":"/data","value":{"a":"'
        + b"x" * 99
        + b'"}},'
        + b",".join(b'{"op":"copy","from":"/data","path":"/data/k%d"}' % number for number in range(40))
        + b"]",
    ),
    Case("an object of many keys", "PUT", f"{MAPS}/large", JSON, named("large", KEYS)),
    Case("a small patch of a large object", "PATCH", f"{MAPS}/large", MERGE, b'{"metadata":{"labels":{"a":"b"}}}'),
    *(case for case in custom() if case.name in ("CRD: patterns", "CRD: enum")),
]
PARTS = 12_000


class Worked(NamedTuple):
    """An object that a controller or the scheduler works on; body: what it has beside its name."""

    path: str
    body: bytes
    done: str = ""
    """When they are through with it: "event", they have recorded one about it; "gone", they have deleted it"""


WORKED_ON = {
    "budget": Worked(
        f"/apis/policy/v1/{SPACE}/poddisruptionbudgets",
        b'"spec":{"selector":{"matchExpressions":[' + many(b'{"key":"k%(i)d","operator":"DoesNotExist"}', PARTS) + b"]}}",
        "event",
    ),
    "node": Worked("/api/v1/nodes", b'"spec":{"taints":[' + many(b'{"key":"k%(i)d","effect":"PreferNoSchedule"}', PARTS) + b"]}"),
    "pod": Worked(
        PODS,
        b'"spec":{"containers":[{"name":"c","image":"i"}],"tolerations":[' + many(b'{"key":"k%(i)d","operator":"Exists"}', PARTS) + b"]}",
        "event",
    ),
    "map": Worked(MAPS, b'"ownerReferences":[' + many(b'{"apiVersion":"v1","kind":"Pod","name":"x","uid":"u%(i)d"}', PARTS) + b"]", "gone"),
}


@pytest.mark.security(15)
@pytest.mark.timeout(600)
@pytest.mark.alone
async def test_expensive_bodies_of_one_client_do_not_block_others(tmp_path_factory):
    """A stall is the processor time of the server between two turns of its loop.

    The machine can only add to it: a worker thread goes on while the loop's thread waits for a processor, and a virtual machine
    pays for its host's page faults. So the shortest sample has the strict limit, and the median a wide one.
    Each sample has a new server, because a repeated request may change nothing and cost less.
    """
    stalls = defaultdict(list)
    for _ in range(SAMPLES):
        server = ApiProcess(tmp_path_factory.mktemp("server"), measured=True)
        try:
            await server.start()
            async for name, seconds in _stalls(server):
                stalls[name].append(round(seconds, 4))
        finally:
            await server.kill()
    print(dict(stalls))
    assert {name: samples for name, samples in stalls.items() if min(samples) >= LONGER.get(name, STANDSTILL_SECONDS)} == {}
    assert {name: samples for name, samples in stalls.items() if statistics.median(samples) >= USUAL_SECONDS} == {}


async def _stalls(server):
    """Yield the name of each case with the longest turn of the server's loop during it."""
    async with Client(server) as greedy, Client(server, anonymous=True) as modest:
        assert (await greedy("POST", MAPS, {"metadata": {"name": "large"}}))[0] == 201
        await greedy("POST", REVIEWS, b"{}")
        for case in WORST:
            await server.longest_turn()
            asked = asyncio.create_task(greedy(case.method, case.path, case.body, {"Content-Type": case.type}))
            while not asked.done():
                assert (await modest("GET", "/readyz"))[0] == 200
            assert (await asked)[0] < 500, case.name
            yield case.name, await server.longest_turn()
        for name, worked in WORKED_ON.items():
            await server.longest_turn()
            await _work_on(greedy, name, worked)
            yield name, await server.longest_turn()


async def _work_on(client, name, worked):
    """Create an object, and return when controllers or the scheduler are through with it."""
    body = named(name, worked.body)
    if worked.path == MAPS:
        body = b'{"metadata":{"name":"%b",%b}}' % (name.encode(), worked.body)
    assert (await client("POST", worked.path, body))[0] == 201, name
    async with patience.timeout(60):
        while not await _is_done(client, name, worked):
            await asyncio.sleep(0.05)


async def _is_done(client, name, worked):
    if worked.done == "event":
        return bool((await client("GET", f"{CORE}/events?fieldSelector=involvedObject.name={name}"))[1]["items"])
    if worked.done == "gone":
        async with client.open("GET", f"{worked.path}/{name}") as answer:
            return answer.status == 404
    return True
