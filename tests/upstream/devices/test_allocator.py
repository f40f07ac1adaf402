"""Upstream's structured allocator and ours on seeded random cases: the same devices, configuration, node selectors and errors."""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections import Counter

import pytest

from moorings_core.base.values.quantity import parse
from moorings_core.ports.objects import Object
from tests.differential import peers
from tests.unit.scheduler.dynamic_resources.random_cases import Cases, answer

pytestmark = [pytest.mark.oracle, pytest.mark.timeout(900)]
ALLOCATOR = peers.UPSTREAM / "device-allocator"
CASES = int(os.environ.get("MOORINGS_ALLOCATOR_CASES", "3000"))
MET_ON_THE_WAY = re.compile("CEL runtime error|a claim constraint would not be satisfied")
"""Errors that upstream may meet in a part of the search which ours skips, as it can't lead to an allocation"""


def comparable(given: Object) -> Object:
    """Shares have random identifiers, and a quantity has several spellings."""
    for result in (result for allocation in given.get("allocations", ()) for result in allocation["devices"]["results"]):
        result["shareID"] = "shareID" in result
        result["consumedCapacity"] = {name: parse(amount) for name, amount in result.get("consumedCapacity", {}).items()}
    return given


@pytest.mark.skipif(not ALLOCATOR.exists(), reason="scripts/upstream.sh device-allocator builds it")
def test_the_answers_are_upstreams() -> None:
    cases = [Cases(seed).case() for seed in range(CASES)]
    done = subprocess.run([ALLOCATOR], input="\n".join(map(json.dumps, cases)), capture_output=True, text=True, check=True, timeout=600)
    theirs = [comparable(json.loads(line)) for line in done.stdout.splitlines()]
    pairs = [(seed, comparable(answer(case)), expected) for seed, (case, expected) in enumerate(zip(cases, theirs, strict=True))]
    different = [(seed, ours, expected) for seed, ours, expected in pairs if ours != expected]
    kinds = Counter(next(iter(each), "no room") for each in theirs)
    print(dict(kinds), f"errors of dead ends: {len(different)}")
    assert [each for each in different if not MET_ON_THE_WAY.search(each[2].get("error", ""))] == []
    assert len(different) <= CASES // 500
    assert min(kinds[kind] for kind in ("allocations", "error", "no room")) > CASES // 20
