"""Which volume counts as its claim's."""

import pytest

from moorings_core.base.component_helpers.volume_marks import AWAITS_DATA, HOLD, MOVE, ROLE
from moorings_core.base.protos import csi_pb2 as csi
from moorings_core.clusters.volume_scan.adoption import FoundVolume
from moorings_core.kubernetes.csi_sidecars.claim_recorder import record_of, state_of
from moorings_csi import inventory

SOURCE = {
    "driver": "d",
    "volumeHandle": "h",
    "volumeAttributes": {"luks": "minimal"},
    "nodeStageSecretRef": {"namespace": "n", "name": "old"},
}


def volume(role="", phase="Bound"):
    spec = {"claimRef": {"namespace": "shop", "name": "data", "uid": "1"}, "storageClassName": "fast", "csi": SOURCE}
    spec |= {"accessModes": ["ReadWriteOncePod"], "volumeMode": "Block"}
    return {"metadata": {"name": "pv", "annotations": {ROLE: role}}, "spec": spec, "status": {"phase": phase}}


def claim(volume_name="pv", uid="1", labels=None, annotations=None):
    return {"metadata": {"uid": uid, "labels": labels, "annotations": annotations}, "spec": {"volumeName": volume_name}}


@pytest.mark.parametrize(
    ("pv", "pvc", "state"),
    [
        pytest.param(volume(), claim(labels={MOVE: "task"}), "temporary", id="of a backup or an unfinished restore"),
        pytest.param(volume(), claim(annotations={AWAITS_DATA: "true", HOLD: "restore/1"}), "temporary", id="of a waiting claim"),
        pytest.param(volume("incoming"), claim("other"), "temporary", id="new, before the switch"),
        pytest.param(volume("outgoing"), claim(), "current", id="old, before the switch"),
        pytest.param(volume("incoming"), claim(), "current", id="new, after the switch"),
        pytest.param(volume("outgoing"), claim("other"), "former", id="old, after the switch"),
        pytest.param(volume(phase="Released"), claim(uid="2"), "released", id="a namesake"),
        pytest.param(volume(), None, None, id="the claim is not seen yet"),
    ],
)
def test_state(pv, pvc, state):
    assert state_of(pv, pvc) == state


@pytest.mark.parametrize(("cluster", "state", "reserved_for"), [("own", "current", "data"), ("other", "foreign", "pv")])
def test_a_manifest_keeps_mode_and_passphrase_and_gives_only_own_volumes_to_their_claim(cluster, state, reserved_for):
    record = record_of(volume(), state_of(volume(), claim()), cluster)
    entry = inventory.entry(csi.Volume(volume_id="h", capacity_bytes=1 << 30), record.to_fields(), 1)
    rotated = {"csi.storage.k8s.io/node-stage-secret-name": "new", "csi.storage.k8s.io/node-stage-secret-namespace": "n"}
    report = FoundVolume("d", entry, [{"metadata": {"name": "fast"}, "parameters": rotated}], "own", is_shared=True).report()
    spec = report["persistentVolume"]["spec"]
    assert (report["state"], spec["claimRef"]["name"]) == (state, reserved_for)
    assert (spec["csi"], spec["volumeMode"], spec["accessModes"]) == (SOURCE, "Block", ["ReadWriteOncePod"])
