"""Volumes that a node can't mount: the pod's event FailedMount says which, and what is missing."""

import pytest

from moorings_core.kernel import remote_mounts
from moorings_core.kubernetes.kubelet.volumes.errors import VolumeError
from moorings_core.kubernetes.kubelet.volumes.image_volumes import ImageVolumes
from moorings_core.kubernetes.kubelet.volumes.volume_manager import VolumeManager

from .builders import container, pod

ISCSI = {"targetPortal": "192.0.2.1", "iqn": "iqn.2001-04.com.example:storage", "lun": 0}
SPEC = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "", "volumeMode": "Filesystem"}

MOUNTED, RAW = {"volumeMounts": [{"name": "v", "mountPath": "/v"}]}, {"volumeDevices": [{"name": "v", "devicePath": "/dev/v"}]}


class Claimed:
    """A node without drivers; every claim has the same volume."""

    def __init__(self, **source):
        self.volume = {"metadata": {"name": "pv"}, "spec": {**SPEC, **source}}

    async def claimed(self, pod, claim):
        return self.volume


async def failure(root, persistent=None, uses=MOUNTED, **source):
    given = pod(container(**uses), volumes=[{"name": "v", **source}])
    with pytest.raises(VolumeError) as error:
        await VolumeManager(root, Claimed(**persistent or {}), ImageVolumes(None, None, None, None)).setup(given, None, {})
    return str(error.value)


async def test_a_type_that_no_node_mounts_is_named(tmp_path):
    advice = "which nodes of this cluster don't mount: use a CSI driver for it"
    claim = {"persistentVolumeClaim": {"claimName": "c"}}
    assert await failure(tmp_path, iscsi=ISCSI) == f"volume 'v' is of type iscsi, {advice}"
    assert await failure(tmp_path, {"fc": {"lun": 0}}, **claim) == f"persistentvolume 'pv' is of type fc, {advice}"


@pytest.mark.parametrize(
    ("source", "reason"),
    [
        ("local", "{path!r}: volumeMode Block needs a block device"),
        ("hostPath", "type hostPath does not support volumeMode Block"),
    ],
)
async def test_a_directory_is_no_device(tmp_path, source, reason):
    """Source: upstream's pkg/volume/util/volumepathhandler, makeLoopDevice; operation_generator.go, FindMapperPluginBySpec."""
    persistent = {"volumeMode": "Block", source: {"path": str(tmp_path)}}
    said = await failure(tmp_path, persistent, RAW, persistentVolumeClaim={"claimName": "c"})
    assert said == f"persistentvolume 'pv': {reason.format(path=str(tmp_path))}"


async def test_a_node_without_the_helper_for_nfs_says_so(tmp_path, monkeypatch):
    monkeypatch.setattr(remote_mounts, "HELPERS", str(tmp_path))
    said = await failure(tmp_path, nfs={"server": "192.0.2.1", "path": "/export"})
    assert said == "NFS export 192.0.2.1:/export: this node has no mount.nfs, which Debian has in nfs-common and others in nfs-utils"
