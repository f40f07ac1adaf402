"""Leak check: ownership of resources, leftovers of deleted labs, and differences."""

from ipaddress import IPv4Network

import pytest
from click.testing import CliRunner

from moorings_core.kernel import loop_devices
from moorings_labs import layout, pytest_plugin
from moorings_labs.cli.verify import verify
from moorings_labs.host import leak_check
from moorings_labs.host.leak_check import Owner, Resource, difference, leftovers
from moorings_labs.layout import Layout, State

DEMO = Layout("demo", 7)


@pytest.fixture(autouse=True)
def labs(tmp_path, monkeypatch):
    monkeypatch.setenv(layout.ROOT, str(tmp_path / "labs"))
    return tmp_path / "labs"


@pytest.mark.parametrize(
    ("text", "lab"),
    [
        (DEMO.access_link, DEMO.id),
        (DEMO.namespace("node-1"), DEMO.id),
        (f"/sys/fs/cgroup/memory/{DEMO.cgroup}/node-1/system", DEMO.id),
        (f"{DEMO.run}/ab12/containerd.sock", DEMO.id),
        ("moorings agent --root {labs}/demo/nodes/node-1/agent --name x", DEMO.id),
        ("{labs}/demo", DEMO.id),
        ("{labs}/.demo.lock", ""),
        ("{labs}", ""),
        ("eth0", ""),
        ("moor-xyz", ""),
        ("armoor-abcd", ""),
    ],
)
def test_resources_are_assigned_to_labs_by_name_or_path(labs, text, lab):
    assert Owner().of(text.format(labs=labs)) == lab


def test_leftovers_belong_to_deleted_labs():
    ours, theirs, nobodys = Resource("link", "a", "1111"), Resource("mount", "b", "2222"), Resource("link", "eth0")
    assert leftovers({ours, theirs, nobodys}, {"1111"}) == [theirs]


def test_difference_lists_added_and_removed_resources_except_those_of_existing_labs():
    before = {Resource("link", "eth0"), Resource("link", "gone")}
    after = {Resource("link", "eth0"), Resource("mount", "new", "2222"), Resource("link", "busy", "1111")}
    assert difference(before, after, {"1111"}) == ["+ mount new", "- link gone"]
    assert difference(before, before) == []


def test_verify_does_not_report_a_lab_that_is_taken_down_while_it_looks(monkeypatch):
    existing = {DEMO.id}

    def read_and_take_down():
        existing.clear()
        return {Resource("link", DEMO.access_link, DEMO.id)}

    monkeypatch.setattr(leak_check, "living", existing.copy)
    monkeypatch.setattr(leak_check, "read", read_and_take_down)
    assert CliRunner().invoke(verify).exit_code == 0
    assert CliRunner().invoke(verify).exit_code == 1


def test_a_temporary_lab_does_not_get_a_name_whose_id_is_taken():
    assert Layout("lab-156", 0).id == Layout("lab-498", 0).id
    lab = Layout("lab-156", 7)
    lab.root.mkdir(parents=True)
    State(lab.name, 7, ()).save(lab)
    assert pytest_plugin.new_name("lab-498", "free") == "free"


def test_a_subnet_that_the_machine_uses_otherwise_is_left_alone():
    first = layout.choose("demo", ())
    second = layout.choose("demo", (), [Layout("demo", first.number).subnet])
    assert second.number != first.number
    with pytest.raises(layout.NoSubnet):
        layout.choose("demo", (), [IPv4Network(cidr) for cidr in layout.DEFAULT_RANGES])


def test_two_labs_never_have_the_same_subnet_and_a_lab_keeps_its_own():
    numbers = []
    for name in ("demo", "other", "third"):
        state = layout.choose(name, ())
        lab = Layout(state.name, state.number)
        lab.root.mkdir(parents=True)
        state.save(lab)
        numbers.append(state.number)
    assert len(set(numbers)) == 3
    assert layout.load("other") == State("other", numbers[1], ())
    assert layout.load("nobody") is None
    with pytest.raises(LookupError):
        layout.find("nobody")


@pytest.mark.parametrize(("suffix", "lab"), [("", ""), (" (deleted)", DEMO.id)])
def test_the_loop_device_of_a_lab_outside_this_container_is_no_leftover(labs, monkeypatch, suffix, lab):
    monkeypatch.setattr(loop_devices, "attached", lambda: [loop_devices.Loop("/dev/loop7", (1, 2))])
    monkeypatch.setattr(leak_check, "_backing_file", lambda _: f"{labs}/demo/disks/one/disk.img{suffix}")
    assert [resource.lab for resource in leak_check._loops(Owner())] == [lab]
