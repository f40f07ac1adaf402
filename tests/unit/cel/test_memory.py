"""An evaluation keeps nothing: policies and device selectors run for the life of the server."""

import gc
import sys

import pytest

from moorings_core.base import cel

RUNS = 2000


@pytest.mark.parametrize("expression", ["quantity(self).isLessThan(quantity('2Gi'))", "self.lowerAscii() == '1gi'", "[self].isSorted()"])
def test_arguments_and_results_of_functions_are_freed(expression):
    program = cel.compile(expression, {"self": cel.DYN})

    def blocks_after(runs):
        assert all(program.evaluate({"self": "1Gi"}) for _ in range(runs))
        gc.collect()
        return sys.getallocatedblocks()

    before = blocks_after(10)
    assert blocks_after(RUNS) - before < RUNS / 2
