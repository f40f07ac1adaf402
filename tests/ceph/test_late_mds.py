"""The set-up of a lab's CephFS when its metadata server is the last daemon to start."""

import shutil

import pytest

from moorings_csi.ceph.parameters import DIRECTORY, FILESYSTEM
from moorings_labs.ceph import setup
from moorings_labs.ceph.daemons import LabCephError

from .loopback_ceph import LoopbackCeph


@pytest.fixture
def without_mds(tmp_path):
    cluster = LoopbackCeph(tmp_path)
    try:
        cluster.daemons.make()
        cluster.start_daemon("ceph-mon")
        cluster.start_daemon("ceph-osd")
        yield cluster
    finally:
        cluster.stop()
        shutil.rmtree(cluster.daemons.directory)


def test_the_set_up_names_a_missing_mds_and_waits_for_a_late_one(without_mds, monkeypatch):
    with monkeypatch.context() as impatient, pytest.raises(LabCephError, match=r"no active MDS \(none has joined it\)"):
        impatient.setattr(setup, "MDS_SECONDS", 0)
        setup.provide_filesystem(without_mds.daemons, FILESYSTEM, DIRECTORY)

    def start_after_the_first_look(ceph, filesystem, look=setup._mds_states):
        states = look(ceph, filesystem)
        if "ceph-mds" not in without_mds.processes:
            without_mds.start_daemon("ceph-mds")
        return states

    monkeypatch.setattr(setup, "_mds_states", start_after_the_first_look)
    secret = setup.provide_filesystem(without_mds.daemons, FILESYSTEM, DIRECTORY)
    assert secret["userKey"] == without_mds.admin("ceph", "auth", "get-key", f"client.{setup.CEPHFS_USER}").strip()
