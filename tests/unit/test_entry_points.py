"""Backends are found by their entry points."""

import tomllib

import pytest

from moorings_core.base.monitoring.health_topics import Topic, topic_of
from moorings_core.config.backends import BrokenBackend, UnknownBackend, load
from moorings_core.config.parameters import SECTIONS, declaration
from tests.gates.suite import ROOT
from tests.support.packages import importable, install

GROUPS = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["entry-points"]
PACKAGE = """
from moorings_core.ports.parameters import Declaration
CRATE = Declaration(implementation="crates")
nothing = 1
def create(context, parameters): ...
"""
ENTRY_POINTS = """
[moorings.backends]
storage.crate = crates:CRATE
[moorings.addon]
wrong = crates:nothing
missing = crates:missing
"""


@pytest.fixture
def crates(tmp_path):
    install(tmp_path, "crates", PACKAGE, ENTRY_POINTS)
    with importable(tmp_path):
        yield


def test_built_in_backends_register_as_the_guide_teaches():
    assert GROUPS.keys().isdisjoint(f"moorings.{port}" for port in (*SECTIONS.values(), "provisioner", "backup"))
    for key in GROUPS["moorings.backends"]:
        port, _, name = key.partition(".")
        assert declaration(port, name).implementation and callable(load(port, name).create), key


def test_the_problems_of_a_declared_storage_backend_count_as_storage(crates):
    assert (topic_of("crate"), topic_of("image"), topic_of("wrong")) == (Topic.STORAGE, Topic.STORAGE, Topic.COMPONENTS)


def test_what_is_no_backend_is_named(crates):
    with pytest.raises(BrokenBackend, match=r"addon backend 'wrong' \(crates:nothing\) has no function create\(context, parameters\)"):
        load("addon", "wrong")
    with pytest.raises(BrokenBackend, match=r"backend 'missing' \(crates:missing\) can't be imported: .*no attribute 'missing'"):
        load("addon", "missing")
    with pytest.raises(UnknownBackend, match="no addon backend 'other'; installed: missing, wrong"):
        load("addon", "other")
