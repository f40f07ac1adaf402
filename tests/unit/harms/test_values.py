"""Every field, parameter and backend has values for the generated test of plans, or a reason why labs can't try it."""

import json
from dataclasses import replace

import pytest
from tests.harms import stage, subjects
from tests.harms.changes import generate
from tests.harms.scenes import SCENES
from tests.harms.table import Table, Values

from moorings_core.config.validation import validate
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.parameters import Declaration, Parameter

TABLE = Table.read()
DECLARED = subjects.declarations()
FIELDS = subjects.fields()
CHANGES = generate(TABLE)
TRIED = [change for change in CHANGES if not change.untried]
NET = "198.19.7"


def with_new_parameter(backend):
    declaration = DECLARED["network"][backend]
    extended = replace(declaration, parameters=[*declaration.parameters, Parameter("colour", "text", "the packets' colour")])
    return {**DECLARED, "network": {**DECLARED["network"], backend: extended}}


def test_nothing_lacks_values_or_a_reason():
    assert list(TABLE.gaps(DECLARED, FIELDS)) == [], "edit tests/harms/values"


def test_a_new_parameter_field_or_backend_is_a_gap():
    [parameter] = TABLE.gaps(with_new_parameter("vxlan"), FIELDS)
    [field] = TABLE.gaps(DECLARED, [*FIELDS, "kubelet.colour"])
    [backend] = TABLE.gaps({**DECLARED, "gateway": {**DECLARED["gateway"], "envoy": Declaration()}}, FIELDS)
    assert [gap.split()[0] for gap in (parameter, field, backend)] == ["network/vxlan/colour", "kubelet.colour", "gateway/envoy"]


@pytest.mark.parametrize(
    ("values", "reason", "is_gap"),
    [
        (Values(valid=["red"], slips=["rde"]), "", False),
        (Values(valid=["red"]), "", True),
        (Values(slips=["rde"]), "", True),
        (Values(), "labs are colour-blind", False),
    ],
)
def test_a_gap_is_closed_by_both_kinds_of_value_or_by_a_reason(values, reason, is_gap):
    key = "network/vxlan/colour"
    table = replace(TABLE, values={**TABLE.values, key: values}, untried={**TABLE.untried, key: reason})
    assert bool(list(table.gaps(with_new_parameter("vxlan"), FIELDS))) == is_gap


def test_an_entry_for_a_removed_field_is_a_gap():
    assert list(TABLE.gaps(DECLARED, [path for path in FIELDS if path != "network.mtu"])) == ["network.mtu does not exist"]


def test_every_pair_of_backends_is_a_change():
    pairs = {f"{section}: {old} -> {new}" for section, names in DECLARED.items() for old in names for new in names if old != new}
    assert pairs <= {change.name.partition(" [")[0] for change in CHANGES}


def test_every_change_has_its_own_name_and_changes_something():
    assert len({change.name for change in CHANGES}) == len(CHANGES)
    assert [change.name for change in TRIED if change.after == change.before] == []


def test_what_a_start_lacks_has_an_observer():
    observed = {observer.thing.name for scene in SCENES.values() for observer in scene.observers}
    assert {name for change in TRIED for name in change.lacks} <= observed


@pytest.mark.slow
def test_valid_values_give_valid_files(tmp_path):
    stage.write_files(NET, tmp_path)
    errors = []
    for change in TRIED:
        try:
            validate(stage.fill(json.dumps(change.before if change.is_slip else change.after), NET, tmp_path), change.name)
        except MooringsError as error:
            errors.append(str(error))
    assert errors == []
