"""StorageClass parameters for the provisioner and for the driver."""

import pytest

from moorings_core.kubernetes.csi_sidecars.class_parameters import check, for_driver, fs_type_of
from moorings_core.kubernetes.kubelet.csi.capability import mount_options_of


@pytest.mark.parametrize("name", ["csi.storage.k8s.io/fstype", "fsType", "fstype", "FSType"])
def test_a_class_says_its_file_system_by_every_name_that_upstream_reads(name):
    check({name: "xfs"})
    assert fs_type_of({"thin": "true", name: "xfs"}) == "xfs"


def test_the_provisioners_own_parameters_are_not_for_the_driver():
    given = {"csi.storage.k8s.io/fstype": "xfs", "csi.storage.k8s.io/node-stage-secret-name": "s", "tier": "gold"}
    check(given)
    assert for_driver(given) == {"tier": "gold"}


def test_the_annotation_of_mount_options_wins_over_the_field():
    volume = {"metadata": {}, "spec": {"mountOptions": ["ro"]}}
    assert mount_options_of(volume) == ["ro"]
    volume["metadata"]["annotations"] = {"volume.beta.kubernetes.io/mount-options": "hard,noatime"}
    assert mount_options_of(volume) == ["hard", "noatime"]
