"""The judge of the generated test of plans fails for a harm that is not named, and for a named loss that does not happen."""

import json

import pytest
from tests.harms.judge import Loss, Plan, Thing, faults

from moorings_core.ports import losses

BALANCER = Thing("balancer", "address route", "Service/shop/web Pod/shop/web-*")
DATA = Thing("data", "data", "PersistentVolumeClaim/shop/db")
SNAPSHOTS = Thing("snapshots", "snapshots", "PersistentVolumeClaim/shop/*")
NAMES = Thing("names", "dns", "")
ALL = (BALANCER, DATA, SNAPSHOTS, NAMES)
ADDRESS = Loss("address", "the address of", ("Service/shop/web",))
FLAGGED = Loss("data", "the data of", ("PersistentVolumeClaim/shop/db",), "--allow-data-loss")


def judged(named, broken, exit_code=0, method="live", worked=ALL):
    found = faults(Plan(tuple(named), frozenset({method})), exit_code, worked, dict.fromkeys(broken, "it fails"))
    return [fault.partition(":")[0] for fault in found]


@pytest.mark.parametrize(
    ("named", "broken", "expected"),
    [
        ([], [], []),
        ([ADDRESS], [BALANCER], []),
        ([Loss("route", "the way to", ("Pod/shop/web-7f",))], [BALANCER], []),
        ([Loss("dns", "outside names")], [NAMES], []),
        ([], [BALANCER], ["harm"]),
        ([ADDRESS], [BALANCER, DATA], ["harm"]),
        ([Loss("snapshots", "snapshots of", FLAGGED.objects)], [SNAPSHOTS, DATA], ["harm"]),
        ([ADDRESS], [], ["false alarm"]),
        ([Loss("dns", "outside names")], [], ["false alarm"]),
        ([Loss("address", "the addresses of", ("Service/shop/web", "Service/shop/other"))], [BALANCER], ["false alarm"]),
        ([Loss("address", "the address of", ("Service/other/web",))], [BALANCER], ["harm", "false alarm"]),
        ([Loss("colour", "the colour of", ADDRESS.objects)], [BALANCER], ["harm", "false alarm"]),
    ],
)
def test_a_change_that_succeeds_has_exactly_the_named_harms(named, broken, expected):
    assert judged(named, broken) == expected


def test_what_did_not_work_before_is_neither_harmed_nor_lost():
    assert judged([], [BALANCER], worked=[DATA]) == []
    assert judged([ADDRESS], [BALANCER], worked=[DATA]) == ["false alarm"]


@pytest.mark.parametrize(
    ("named", "broken", "method", "expected"),
    [
        ([ADDRESS], [], "live", []),
        ([ADDRESS], [BALANCER], "live", ["harm"]),
        ([FLAGGED], [DATA], "refused", ["harm"]),
        ([FLAGGED], [DATA], "drain", []),
        ([FLAGGED], [DATA, BALANCER], "drain", ["harm"]),
    ],
)
def test_a_change_that_fails_leaves_all_that_no_flag_has_given_up(named, broken, method, expected):
    assert judged(named, broken, 1, method) == expected


def test_a_plan_is_read_as_the_product_writes_it():
    claim = losses.ObjectName("PersistentVolumeClaim", "shop", "db")
    loss = losses.Loss(losses.LossKind.DATA, "the data of", [claim], waiver=losses.Waiver.ALLOW_DATA_LOSS)
    plan = Plan.parse(json.dumps({"steps": [{"method": "refused", "losses": [loss.to_json()]}]}))
    assert (plan.losses, plan.flags, plan.is_refused) == ((FLAGGED,), {"--allow-data-loss"}, True)
