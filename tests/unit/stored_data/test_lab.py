"""The files of a lab open: its state, its nodes, its faults and its images."""

from types import SimpleNamespace

import pytest
from tests.stored_data.copies import opens

from moorings_labs.faults import records
from moorings_labs.image import image_store
from moorings_labs.lifecycle import ceph_host
from moorings_labs.upstream import release


@opens("lab")
def test_a_lab_has_its_subnet_its_nodes_and_its_cluster_file(stored, lab_files):
    assert str(lab_files.layout.subnet).startswith("198.19." if stored.since("0.3.0") else "100.64.")
    assert lab_files.addresses["server"] == lab_files.layout.address(10)
    assert lab_files.addresses["node-1"] == lab_files.layout.address(11)
    assert lab_files.servers == ("server",)
    assert [(entry.name, entry.backend) for entry in lab_files.config.storage] == [("local", "image"), ("plain", "hostpath")]


@opens("lab", since="0.3.0")
def test_an_added_node_has_its_disk(lab_files):
    assert lab_files.plan("node-2").node.disk == 256 << 20
    assert lab_files.addresses["node-2"] == lab_files.layout.address(12)


@opens("lab", since="0.3.0")
def test_an_ended_and_an_active_fault(lab_files):
    ended, delay, *_ = records.history(lab_files)
    assert (ended.kind, ended.nodes, ended.options.percent, ended.phase) == ("loss", ("node-1",), 1, "ended")
    assert (delay.kind, delay.target, delay.options.delay, delay.phase) == ("delay", "app=web", "20ms", "active")
    assert [(pod.name, pod.node) for pod in delay.pods] == [("default/web", "node-1")]
    assert records.active(lab_files)[0] == delay


@opens("lab", since="0.4.0")
def test_a_flapping_fault_for_one_peer_and_port(lab_files):
    fault = records.find(lab_files, "f3")
    assert (fault.options.percent, fault.options.port, fault.options.every) == (5, "udp/53", 3600)
    assert (fault.peer_ranges, fault.ports) == (("192.0.2.0/24",), ("udp/53",))
    assert fault.next_switch == pytest.approx(fault.started + 1800, abs=60)


@opens("lab", since="0.5.0")
def test_a_fault_of_one_replica(lab_files):
    fault = records.find(lab_files, "f4")
    assert (fault.options.percent, fault.options.replica) == (7, "0")


@opens("lab", since="0.4.0")
def test_a_loaded_image(lab_files):
    [archive] = image_store.archives(lab_files.layout)
    assert archive.names == ("example.com/shop:1",)
    assert archive.path.is_file()


@opens("ceph")
def test_a_lab_knows_what_its_ceph_provides(lab_files):
    provided = ceph_host._set_up(lab_files, lab_files.config.storage)  # it would run Ceph's commands for whatever it misses
    assert provided.pools == ["volumes"]
    assert provided.secrets["ceph"]["userID"] == "moorings"


@opens("lab-kubernetes")
def test_the_release_of_upstream_that_a_lab_runs(stored):
    found = release.load(SimpleNamespace(root=stored.path))
    assert found.version == "1.34.3"
    assert set(found.programs) == {*release.KUBERNETES, "etcd"}
    assert found.programs["kubelet"] == "/var/cache/moorings/kubernetes/amd64/1.34.3/kubelet"
