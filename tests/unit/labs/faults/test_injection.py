"""The life of a fault whose kind fails, or whose command is killed. No keeper runs: the tests make its calls."""

import json
from dataclasses import replace

import pytest

from moorings_core.cli.cluster_choice import ChosenCluster
from moorings_labs import layout
from moorings_labs.cli.lab_argument import find_target
from moorings_labs.faults import injection, keeper_process, kinds, records
from moorings_labs.faults.kind import Kind
from moorings_labs.faults.planning import Request
from moorings_labs.lab import LabError, NoSuchLab, find_lab


class Switch(Kind):
    unit = "packets"
    needs_power = False

    def __init__(self):
        self.applied = set()
        self.failing = set()
        self.packets = 100

    def apply(self, lab, fault, others):
        self.applied.add(fault.id)
        if "apply" in self.failing:
            raise LabError("half done")

    def counters(self, lab, fault):
        return {"port": self.packets}

    def heal(self, lab, fault, others):
        if fault.id in self.failing:
            raise LabError("stuck")
        self.applied.discard(fault.id)


@pytest.fixture
def lab(tmp_path, monkeypatch):
    monkeypatch.setenv(layout.ROOT, str(tmp_path))
    monkeypatch.setattr(keeper_process, "ensure", lambda _: None)
    place = layout.Layout("records", 1)
    layout.State("records", 1, (("one", place.address(10)),)).save(place)
    place.cluster_file.write_text("lab: {nodes: [{name: one, roles: [server, node]}]}")
    return find_lab("records")


@pytest.fixture(autouse=True)
def kind(monkeypatch):
    monkeypatch.setitem(kinds.KINDS, "switch", Switch())
    return kinds.KINDS["switch"]


def inject(lab):
    return injection.inject(lab, Request("switch", "one", records.Options()))


def test_half_a_fault_is_undone(lab, kind):
    kind.failing = {"apply"}
    with pytest.raises(LabError, match="half done"):
        inject(lab)
    assert not kind.applied and [fault.reason for fault in records.history(lab)] == ["failed: half done"]


@pytest.mark.parametrize(("change", "reason"), [({"phase": "injecting"}, "interrupted"), ({"owner": "1 -1"}, "owner ended")])
def test_a_fault_heals_if_its_command_was_killed_or_its_owners_pid_is_reused(lab, kind, change, reason):
    records.save(lab, replace(inject(lab), **change))
    injection.maintain(lab)
    assert not kind.applied and records.find(lab, "f1").reason == reason


def test_a_fault_that_does_not_heal_stays_and_holds_up_no_other(lab, kind):
    inject(lab)
    kind.failing = {inject(lab).id}
    with pytest.raises(LabError, match="f2 switch one is not healed: stuck"):
        injection.heal(lab, lambda _: True)
    assert kind.applied == {"f2"}
    kind.failing = set()
    injection.maintain(lab)
    assert not kind.applied and not records.active(lab)


def test_hits_count_from_the_start_and_through_a_reset(lab, kind):
    inject(lab)
    kind.packets = 110
    injection.maintain(lab)
    kind.packets = 3
    assert [fault.hits for fault in injection.heal(lab, lambda _: True)] == [13]


def test_ids_are_not_reused_when_the_history_is_full(lab, monkeypatch):
    monkeypatch.setattr(records, "MAX_ENDED", 2)
    for _ in range(4):
        inject(lab)
        injection.heal(lab, lambda _: True)
    assert [fault.id for fault in records.history(lab)] == ["f3", "f4"]


def test_nothing_is_written_into_a_lab_that_was_taken_down(lab):
    (lab.layout.root / "state.json").unlink()
    with pytest.raises(NoSuchLab):
        inject(lab)
    assert not (lab.layout.root / "faults").exists()


def test_a_lab_may_be_named_like_a_kind(lab):
    place = layout.Layout("svc", 2)
    layout.State("svc", 2, (("one", place.address(10)),)).save(place)
    place.cluster_file.write_text(lab.layout.cluster_file.read_text())

    def target_of(text, name):
        found, target, _ = find_target(text, ChosenCluster(name))
        return found.state.name, target

    assert target_of("svc/one", None) == ("svc", "one")
    assert target_of("svc/db", "records") == ("records", "svc/db")
    assert target_of("records/one:switch", None) == ("records", "one:switch")


def test_a_record_of_format_1_is_read_and_written_as_one_flat_record(lab):
    fault = injection.inject(lab, Request("switch", "one", records.Options(port="80")))
    fault = replace(fault, slot=2, options=replace(fault.options, replica="leader"), notes={"kept": "yes"})
    records.save(lab, fault)
    directory = lab.layout.root / "faults"
    file = directory / "active/f1.json"
    flat = json.loads(file.read_text())
    nested = json.loads(file.read_text())
    nested["notes"]["later_fields"] = {name: nested.pop(name) for name in ("ports", "slot")}
    nested["notes"]["later_options"] = {"port": nested["options"].pop("port")}
    nested["notes"]["pod_options"] = {"replica": nested["options"].pop("replica")}
    file.write_text(json.dumps(nested))
    (directory / "format").unlink()

    assert records.active(lab) == [fault]
    records.save(lab, *records.active(lab))
    assert json.loads(file.read_text()) == flat
    assert flat["notes"] == {"kept": "yes"}
    assert (directory / "format").read_text() == "2\n"
