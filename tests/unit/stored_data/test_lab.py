"""The files of a lab open: its state, its nodes, its faults and its images."""

import pytest
from tests.stored_data.copies import opens

from moorings_labs import layout
from moorings_labs.faults import records
from moorings_labs.image import image_store
from moorings_labs.lab import read_lab


@pytest.fixture
def lab(stored, tmp_path, monkeypatch):
    name = stored.json("state.json")["name"]
    (tmp_path / name).symlink_to(stored.path)
    monkeypatch.setenv(layout.ROOT, str(tmp_path))
    return read_lab(name)


@opens("lab")
def test_a_lab_has_its_subnet_its_nodes_and_its_cluster_file(stored, lab):
    assert str(lab.layout.subnet).startswith("198.19." if stored.since("0.3.0") else "100.64.")
    assert lab.addresses["server"] == lab.layout.address(10)
    assert lab.addresses["node-1"] == lab.layout.address(11)
    assert lab.servers == ("server",)
    assert [(entry.name, entry.backend) for entry in lab.config.storage] == [("local", "image"), ("plain", "hostpath")]


@opens("lab", since="0.3.0")
def test_an_added_node_has_its_disk(lab):
    assert lab.plan("node-2").node.disk == 256 << 20
    assert lab.addresses["node-2"] == lab.layout.address(12)


@opens("lab", since="0.3.0")
def test_an_ended_and_an_active_fault(lab):
    ended, delay, *_ = records.history(lab)
    assert (ended.kind, ended.nodes, ended.options.percent, ended.phase) == ("loss", ("node-1",), 1, "ended")
    assert (delay.kind, delay.target, delay.options.delay, delay.phase) == ("delay", "app=web", "20ms", "active")
    assert [(pod.name, pod.node) for pod in delay.pods] == [("default/web", "node-1")]
    assert records.active(lab)[0] == delay


@opens("lab", since="0.4.0")
def test_a_flapping_fault_for_one_peer_and_port(lab):
    fault = records.find(lab, "f3")
    assert (fault.options.percent, fault.options.port, fault.options.every) == (5, "udp/53", 3600)
    assert (fault.peer_ranges, fault.ports) == (("192.0.2.0/24",), ("udp/53",))
    assert fault.next_switch == pytest.approx(fault.started + 1800, abs=60)


@opens("lab", since="0.5.0")
def test_a_fault_of_one_replica(lab):
    fault = records.find(lab, "f4")
    assert (fault.options.percent, fault.options.replica) == (7, "0")


@opens("lab", since="0.4.0")
def test_a_loaded_image(lab):
    [archive] = image_store.archives(lab.layout)
    assert archive.names == ("example.com/shop:1",)
    assert archive.path.is_file()
