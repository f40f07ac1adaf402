"""Which nodes `moorings check` probes, and which volumes it may delete."""

from dataclasses import replace

import pytest

from moorings_core.health.check.cleanup import PROVISIONED_BY, is_provisioned_for
from moorings_core.health.check.results import CannotCheck, Settings
from moorings_core.health.check.survey import Node, choose_nodes

SETTINGS = Settings("", "", frozenset(), nodes=(), max_nodes=6, storage_classes=(), from_here=False, timeout=1, settle=1)
NODES = [*(Node(f"n{i}", "a") for i in range(5000)), Node("alone", "b"), Node("off", "c", "off"), Node("tainted", "d", is_open=False)]


def test_the_sample_is_bounded_and_has_every_usable_zone():
    chosen = set(choose_nodes(NODES, SETTINGS))
    assert len(chosen) == 6
    assert chosen & {"alone", "off", "tainted"} == {"alone"}


def test_named_nodes_may_be_tainted_but_must_exist():
    assert choose_nodes(NODES, replace(SETTINGS, nodes=("tainted", "off"))) == ["tainted"]
    with pytest.raises(CannotCheck, match="typo"):
        choose_nodes(NODES, replace(SETTINGS, nodes=("typo",)))


@pytest.mark.parametrize(
    ("claim", "year", "annotation", "is_deleted"),
    [
        ("ours", 2026, PROVISIONED_BY, True),
        ("other", 2026, PROVISIONED_BY, False),
        ("ours", 2025, PROVISIONED_BY, False),
        ("ours", 2026, "x", False),
    ],
)
def test_only_a_volume_made_for_the_claim_is_deleted(claim, year, annotation, is_deleted):
    metadata = {"creationTimestamp": f"{year}-01-01T00:00:00Z", "annotations": {annotation: "driver"}}
    assert is_provisioned_for({"metadata": metadata, "spec": {"claimRef": {"uid": claim}}}, {"ours": "2026-01-01T00:00:00Z"}) is is_deleted
