from dataclasses import replace
from itertools import combinations

import pytest

from moorings_core.ports.cluster import ClusterConfig
from moorings_core.swaps.choice import Section
from moorings_labs.distribution.upstream import Upstream
from moorings_labs.explore import Step, catalog
from moorings_labs.explore.catalog import Restriction
from moorings_labs.explore.check_file import CheckFile, Declaration, Role
from moorings_labs.explore.drawing import MAX_GAP, Drawer, pair_of
from moorings_labs.explore.excuses import Effect, effect_of
from moorings_labs.explore.inventory import Inventory
from moorings_labs.explore.operations import OPERATIONS
from moorings_labs.explore.steps import SWAPS, swap_of
from moorings_labs.faults.kinds import KINDS
from moorings_labs.faults.planning import build_request

INVENTORY = Inventory(
    nodes=("node-1", "node-2"),
    servers=("server",),
    with_disks=("node-2",),
    devices=("ceph",),
    has_ceph=True,
    workloads=("deploy/shop", "sts/db"),
    replicas={"deploy/shop": 2},
    canaries=("moorings-explore/deploy/replicas",),
    drainable=("node-2",),
    claims=("moorings-explore/pvc/data", "pvc/data-db-0"),
)
SETTINGS = {Section("network"): "vxlan", Section("services"): "nftables", Section("storage", "local"): "image"}


def families(inventory=INVENTORY, **restriction):
    return catalog.families(inventory, ClusterConfig(), CheckFile(), Restriction(**restriction))


def rounds(seed, count, inventory=INVENTORY, **restriction):
    drawer = Drawer(seed, families(inventory, **restriction), SETTINGS, inventory)
    return [drawer.draw() for _ in range(count)]


def steps(*arguments, **keywords):
    return [step for drawn in rounds(*arguments, **keywords) for step in drawn]


def test_a_seed_fixes_the_rounds():
    assert rounds(7, 30) == rounds(7, 30)
    assert rounds(7, 30) != rounds(8, 30)


def test_every_name_is_drawn_and_can_be_taken():
    drawn = steps(1, 150)
    kinds = {kind for members in catalog.GROUPS.values() for kind in members}
    assert {step.kind for step in drawn} == kinds <= {*KINDS, *OPERATIONS}
    programs = {"server_programs": Upstream.server_programs, "node_programs": Upstream.node_programs}
    on_upstream = steps(1, 400, replace(INVENTORY, **programs, shifts_clocks=False, moves_volumes=False))
    assert {step.variety for step in on_upstream}.isdisjoint({"swap-storage", "move", "backup", "clock-node", "kill-server"})
    assert {step.variety for step in (*drawn, *on_upstream)} - kinds == set(catalog.VARIETIES)


def test_a_step_is_the_python_that_makes_it():
    for step in [*steps(2, 60), Step("own", 'a"b\\', note="it's\n")]:
        assert eval(repr(step)) == step


def test_each_step_of_a_round_begins_during_an_earlier_one():
    drawn = rounds(3, 60)
    assert {len(each) for each in drawn} == {1, 2, 3, 4}
    for first, *others in drawn:
        assert first.at == 0
        end = first.duration or MAX_GAP
        for step in others:
            assert step.at <= end
            end = max(end, step.at + (step.duration or MAX_GAP))


def test_times_are_numbers_or_durations():
    assert Step("kill", at="500ms", duration="1m") == Step("kill", at=0.5, duration=60)
    for wrong in (-1, "soon", None, 3601):
        with pytest.raises(ValueError, match="a time from 0 to 3600 seconds"):
            Step("kill", duration=wrong)


def test_a_fault_is_long_when_it_is_first_drawn():
    firsts = {}
    for step in steps(1, 100, skip=["kill"]):
        firsts[step.variety] = max(step.duration, firsts.get(step.variety, 0))
    assert set(firsts.values()) <= {0, 8, 16, 45}


@pytest.mark.parametrize(("share", "is_mixed"), [(1, False), (0, True)])
def test_no_outage_hides_a_swap_in_a_clear_round(monkeypatch, share, is_mixed):
    monkeypatch.setattr("moorings_labs.explore.drawing.CLEAR_SHARE", share)
    with_swap = [each for each in rounds(1, 160) if any(step.kind in ("swap-network", "swap-proxy") for step in each)]
    assert with_swap
    assert any(Effect.OUTAGE in effect_of(step, INVENTORY) for each in with_swap for step in each) == is_mixed


def test_steps_fit_the_lab():
    drawn = steps(4, 150, replace(INVENTORY, has_ceph=False, devices=()))
    assert {step.target for step in drawn if step.kind in catalog.GROUPS["disk"]} == {"node-2"}
    assert {step.target for step in drawn if step.kind == "drain"} == {"node-2"}
    assert {(step.target, step.options["replica"]) for step in drawn if "replica" in step.options} == {
        ("deploy/shop", 0),
        ("deploy/shop", 1),
    }
    assert not [step for step in drawn if "ceph" in str(step) or step.options.get("peer") == step.target]


@pytest.mark.parametrize("seed", range(5))
def test_the_first_freeze_of_a_replica_goes_on_to_the_others(seed):
    drawn = rounds(seed, 100, replace(INVENTORY, replicas={"deploy/shop": 3}))
    freezes = [
        (place, step) for place, each in enumerate(drawn) for step in each if step.kind == "freeze" and {*step.options} == {"replica"}
    ]
    place, first = freezes[0]
    others = [(first.options["replica"] + distance) % 3 for distance in (1, 2)]
    assert drawn[place + 1 : place + 3] == [[Step("freeze", "deploy/shop", duration=first.duration, replica=number)] for number in others]


def test_many_replicas_do_not_take_up_the_search():
    drawn = steps(1, 40, replace(INVENTORY, replicas={"deploy/shop": 50}))
    assert 0 < sum("replica" in step.options for step in drawn) < len(drawn) / 3


def test_a_swap_changes_its_backend():
    settings = dict(SETTINGS)
    swaps = [swap_of(step) for step in steps(5, 100, only=["operations"]) if step.kind in SWAPS]
    assert len(swaps) > 20
    for section, choice in swaps:
        assert settings[section] != choice.backend
        settings[section] = choice.backend


@pytest.mark.parametrize(
    ("restriction", "expected"),
    [
        ({"only": ["disk"], "skip": ["slow-disk"]}, {"power-cut", "disk-full", "io-error"}),
        ({"only": ["kill-agent", "drain"]}, {"kill-agent", "drain"}),
        ({"only": ["kill"], "skip": ["kill-server"], "targets": ["node-*", "server"]}, {"kill", "kill-agent", "kill-containerd"}),
        ({"only": ["operations"], "targets": ["sts/db"]}, {"delete-pod", "rollout"}),
    ],
)
def test_restrictions(restriction, expected):
    assert {step.variety for step in steps(6, 60, **restriction)} == expected


def test_it_prefers_what_it_has_not_drawn(monkeypatch):
    def variety():
        drawn = [rounds(seed, 60) for seed in range(5)]
        singles = sum(len({(step.variety, step.target) for each in run for step in each}) for run in drawn)
        pairs = sum(len({pair_of(*pair) for each in run for pair in combinations(each, 2)}) for run in drawn)
        return singles, pairs

    singles, pairs = variety()
    monkeypatch.setattr("moorings_labs.explore.drawing.CANDIDATES", 1)
    blind_singles, blind_pairs = variety()
    assert singles > 1.15 * blind_singles
    assert pairs > 1.1 * blind_pairs


DATABASE = replace(
    INVENTORY, replicas={"sts/db": 3}, on_disks=("sts/db",), containers={"sts/db": ("a", "b")}, volumes={"sts/db": ("/data",)}
)
CHECKS = CheckFile((Declaration(Role.WORKLOAD, print),))


def with_checks(seed, count, inventory=DATABASE, durations=()):
    drawer = Drawer(seed, catalog.families(inventory, ClusterConfig(), CHECKS, Restriction()), SETTINGS, inventory, durations)
    return [drawer.draw() for _ in range(count)]


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize(("leaders", "replicas"), [((), [0, 1, 2]), (("sts/db",), ["leader"])])
def test_a_search_opens_with_the_leader_against_its_peers_and_the_loss_of_all(seed, leaders, replicas):
    partitions = [Step("partition", "sts/db", replica=replica, share="one", duration=45) for replica in replicas]
    expected = [*partitions, Step("kill", "sts/db"), Step("power-cut", "sts/db", duration=2)]
    drawn = with_checks(seed, len(expected), replace(DATABASE, with_leaders=leaders))
    assert sorted(repr(step) for (step,) in drawn) == sorted(map(repr, expected))


def test_with_a_check_file_most_steps_aim_at_the_application_and_all_can_be_asked_for():
    drawn = [step for each in with_checks(1, 300) for step in each]
    own = [step for step in drawn if step.target in DATABASE.workloads]
    assert 0.6 < len(own) / len(drawn) < 0.9
    assert {step.options.get("share") for step in own} == {None, "one", "minority", "majority", "all", "others", "bridge"}
    assert {step.kind for step in own if "share" in step.options} >= {"partition", "kill", "freeze", "power-cut"}
    assert {name for step in own for name in step.options} >= {"clients", "container", "volume", "drift"}
    for step in drawn:
        if step.kind in KINDS:
            build_request(step.kind, step.target, step.options)


def test_the_durations_can_be_set():
    assert {step.duration for each in with_checks(1, 60, durations=(1, 90)) for step in each} == {0, 1, 2, 90}
