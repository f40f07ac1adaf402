"""Which subnet a lab gets, and that labs of earlier releases keep theirs."""

import json
from ipaddress import IPv4Network

import pytest

from moorings_core.clusters.apply import change_plan
from moorings_core.config import ConfigError, load_text
from moorings_labs import layout
from moorings_labs.layout import Layout
from moorings_labs.lifecycle import preflight


@pytest.fixture(autouse=True)
def root(tmp_path, monkeypatch):
    monkeypatch.setenv(layout.ROOT, str(tmp_path))


def create(name, text="", used=()):
    state = preflight.choose(name, load_text(text), list(map(IPv4Network, used)))
    lab = Layout(state.name, state.number)
    lab.root.mkdir()
    state.save(lab)
    return layout.find(name)


def test_a_lab_has_the_subnet_of_its_file_in_both_families():
    lab = create("one", "lab: {subnet: 10.99.3.0/24}")
    assert (lab.address(10), lab.address6(lab.address(10))) == ("10.99.3.10", "fd6d:6f6f:720a:6303::a")
    assert json.loads((lab.root / "state.json").read_text())["format"] == 2


def test_labs_divide_a_wider_range_until_it_is_full():
    text = "lab: {subnet: 10.99.0.0/23}"
    assert {str(create(name, text).subnet) for name in ("one", "two")} == {"10.99.0.0/24", "10.99.1.0/24"}
    with pytest.raises(layout.NoSubnet, match=r"10.99.0.0/23 .* lab.subnet"):
        create("three", text)


def test_the_default_avoids_tailscale_and_what_the_machine_routes():
    assert create("one").subnet.subnet_of(IPv4Network("198.19.128.0/17"))
    assert create("two", used=["198.18.0.0/15", "10.0.0.0/8"]).subnet.subnet_of(IPv4Network("172.27.0.0/16"))


@pytest.mark.parametrize("subnet", ["10.96.0.0/24", "10.64.1.0/24", "10.64.200.0/24", "192.168.1.0/24"])
def test_a_subnet_of_services_pods_or_the_lan_is_refused(subnet):
    with pytest.raises(layout.NoSubnet):
        create("one", f"lab: {{subnet: {subnet}}}", ["192.168.1.0/24"])


@pytest.mark.parametrize("subnet", ["10.9.0.0/25", "10.9.0.1/24", "fd00::/16", "127.1.0.0/24", "0.0.7.0/24", "10.9.0.0"])
def test_an_unusable_subnet_is_named_with_its_field(subnet):
    with pytest.raises(ConfigError, match=r"lab\.subnet"):
        load_text(f"lab: {{subnet: '{subnet}'}}")


def test_a_lab_of_format_1_keeps_its_addresses_and_stays_closed(tmp_path):
    file = tmp_path / "old" / "state.json"
    file.parent.mkdir()
    file.write_text('{"name": "old", "number": 200, "nodes": [["server", "100.64.200.10"]], "format": 1}')
    lab = layout.find("old")
    layout.load("old").save(lab)
    assert (str(lab.subnet), lab.address6("100.64.200.10")) == ("100.64.200.0/24", "fd6d:6f6f:7200:c8::a")
    assert json.loads(file.read_text())["format"] == 2
    assert not layout.load("old").open_by_default
    with pytest.raises(layout.NoSubnet):
        create("new", "lab: {subnet: 100.64.200.0/24}")


def test_the_subnet_of_an_existing_lab_cannot_change():
    (step,) = change_plan.plan(load_text("lab: {}"), load_text("lab: {subnet: 10.9.0.0/24}"), "one", ())
    assert step.method is change_plan.ApplyMethod.NEVER
