from collections import Counter
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base.component_helpers.node_removal import Placement
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.clusters.lifecycle.infrastructure_steps import launch_step
from moorings_core.clusters.lifecycle.pools import Unwanted, plan_pools
from moorings_core.ports.machines import PoolConfig
from moorings_core.ports.provisioning import Machine, MachineState
from moorings_testing import claim, node, volume

ZONES = ("a", "b", "c")
WEB = PoolConfig("web", zones=ZONES)


def machine(number, zone, state=MachineState.RUNNING, pool="web"):
    return Machine(f"shop-{pool}-{number}", pool, ("node",), zone, state)


def plan(count, machines, pool=WEB):
    return plan_pools("shop", [replace(pool, count=count)], machines, ("default",))


def test_new_machines_take_free_numbers_and_the_emptiest_zones():
    launches = plan(4, [machine(2, "a")]).launches
    assert [(launch.name, launch.zones[0]) for launch in launches] == [("shop-web-1", "b"), ("shop-web-3", "c"), ("shop-web-4", "a")]
    assert all(sorted(launch.zones) == list(ZONES) for launch in launches)
    assert plan(1, [], PoolConfig("web")).launches[0].zones == ("default",)


def test_stopped_machines_go_first_then_those_in_dropped_zones_then_the_last_of_the_fullest_zone():
    machines = [machine(1, "b", MachineState.STOPPED), machine(2, "old"), machine(9, "a"), machine(10, "a"), machine(11, "b")]
    assert [entry.name for entry in plan(2, machines).surplus] == ["shop-web-1", "shop-web-2", "shop-web-10"]


def test_a_stopped_machine_is_started_in_its_zone_and_a_dying_one_is_replaced():
    result = plan(2, [machine(1, "c", MachineState.STOPPED), machine(2, "a", MachineState.DELETING), machine(1, "a", pool="gone")])
    assert [(launch.name, bool(launch.existing)) for launch in result.launches] == [("shop-web-1", True), ("shop-web-2", False)]
    assert result.launches[0].zones == ("c",)
    assert [entry.name for entry in (*result.dying, *result.surplus)] == ["shop-web-2", "shop-gone-1"]


def test_the_roles_of_a_pool_are_fixed():
    with pytest.raises(Refused, match="web was created with the roles node"):
        plan(1, [machine(1, "a")], replace(WEB, roles=("server",)))


@given(st.dictionaries(st.integers(1, 15), st.sampled_from(ZONES)), st.integers(0, 15), st.integers(0, 15))
def test_a_plan_that_is_followed_halfway_leaves_its_remainder(zones, count, done):
    machines = [machine(number, zone) for number, zone in zones.items()]
    whole = plan(count, machines)
    created = [Machine(launch.name, "web", ("node",), launch.zones[0], MachineState.RUNNING) for launch in whole.launches]
    rest = plan(count, [entry for entry in machines if entry not in whole.surplus[:done]] + created[:done])
    assert (rest.launches, rest.surplus) == (whole.launches[done:], whole.surplus[done:])
    assert len({entry.name for entry in (*whole.running, *created)}) == count
    if not zones:
        sizes = Counter(dict.fromkeys(ZONES, 0)) | Counter(entry.zone for entry in created)
        assert max(sizes[zone] for zone in ZONES) - min(sizes[zone] for zone in ZONES) <= 1


def surplus(nodes, volumes=()):
    machines = [machine(1, "a"), machine(2, "b")]
    return [gone.name for gone in plan_pools("shop", [replace(WEB, count=1)], machines, (), Placement(nodes, (), volumes)).surplus]


def test_a_crashed_machine_goes_before_a_healthy_one():
    assert surplus([node("shop-web-1"), node("shop-web-2")]) == ["shop-web-2"]
    assert surplus([node("shop-web-1", ready=False), node("shop-web-2")]) == ["shop-web-1"]


def test_the_last_machine_in_the_zone_of_a_disk_stays_if_another_can_go():
    affinity = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "zone", "operator": "In", "values": ["b"]}]}]}}
    nodes = [node("shop-web-1", labels={"zone": "a"}), node("shop-web-2", labels={"zone": "b"})]
    assert surplus(nodes, [volume(claim=claim(), nodeAffinity=affinity)]) == ["shop-web-1"]


def test_a_successor_takes_the_zone_but_no_earlier_name_and_outlasts_an_interruption():
    pools = [replace(WEB, count=2)]
    machines = [machine(2, "b"), machine(3, "b")]
    (launch,) = plan_pools("shop", pools, machines, (), None, Unwanted(replaced=["shop-web-2"])).launches
    assert (launch.name, launch.zones) == ("shop-web-4", ("b",))
    for unwanted in (Unwanted(deviating=["shop-web-2"]), Unwanted(idle=["shop-web-2"], deviating=["shop-web-3"])):
        assert plan_pools("shop", pools, [*machines, machine(4, "b")], (), None, unwanted).surplus == machines[:1]


@pytest.mark.parametrize(
    ("role", "wanted", "remark"), [("server", "small", ""), ("server", "large", ", resized to large if possible"), ("node", "large", "")]
)
def test_the_start_of_a_stopped_machine_names_its_present_type_and_a_resize(role, wanted, remark):
    stopped = replace(machine(1, "a", MachineState.STOPPED), type="small", roles=(role,))
    (launch,) = plan(1, [stopped], replace(WEB, type=wanted, roles=(role,))).launches
    assert launch_step(launch).change == f"start {role} (small, a){remark}"
