import pytest

from moorings_labs.faults import quorums
from moorings_labs.faults.processes import FaultError
from moorings_labs.faults.records import Pod


def pods(count):
    return [Pod(f"default/db-{number}", "node", "", "", "", "", (f"10.0.0.{number}",)) for number in range(count)]


def numbers(side):
    return "".join(pod.name[-1] for pod in side)


@pytest.mark.parametrize(
    ("count", "replica", "share", "chosen", "others"),
    [
        (5, "", "one", "0", "1234"),
        (5, "db-4", "minority", "40", "123"),
        (5, "db-1.db.default.svc", "majority", "123", "40"),
        (4, "10.0.0.2", "majority", "230", "1"),
        (4, "", "minority", "0", "123"),
        (2, "", "minority", "0", "1"),
        (3, "1", "others", "20", "1"),
        (3, "", "all", "012", "012"),
        (5, "2", "bridge", "34", "01"),
        (3, "0", "bridge", "1", "2"),
    ],
)
def test_the_sides(count, replica, share, chosen, others):
    sides = quorums.split(pods(count), replica, share)
    assert (numbers(sides.chosen), numbers(sides.others)) == (chosen, others)


@pytest.mark.parametrize(
    ("count", "replica", "share", "message"),
    [
        (3, "3", "", "these do: db-0, db-1, db-2"),
        (3, "db", "one", "--replica db"),
        (2, "", "bridge", "needs 3"),
        (1, "", "others", "needs 2"),
    ],
)
def test_what_can_not_be_split(count, replica, share, message):
    with pytest.raises(FaultError, match=message):
        quorums.split(pods(count), replica, share)
