"""Every place of the fault matrix has cells, or one reason why not."""

from collections import Counter
from itertools import product

from tests.faults.cells import CELLS, FAULTS, TARGETS
from tests.faults.gaps import GAPS
from tests.faults.matrix import render

RUN = {cell.place for cell in CELLS}


def test_each_place_is_accounted_for_once():
    places = Counter(RUN) + Counter(place for gap in GAPS for place in product(gap.targets, gap.faults))
    assert places == Counter(product(TARGETS, FAULTS)) and len(places) == 12 * 10


def test_what_a_place_is_the_same_as_is_run():
    assert {gap.same_as(fault) for gap in GAPS if gap.same for fault in gap.faults} <= RUN


def test_a_place_is_ok_only_when_all_of_its_cells_have_passed():
    def clock_of_server(passed):
        head, *rows = map(str.split, render(passed).splitlines())
        return next(row for row in rows if row[0] == "server")[1 + head.index("clock")]

    results = ({"server:clock+90": True}, *({"server:clock+90": True, "server:clock-90": other} for other in (True, False)))
    assert list(map(clock_of_server, results)) == ["-", "ok", "FAILED"]
