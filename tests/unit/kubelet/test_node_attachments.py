"""The node's wait for a VolumeAttachment."""

import pytest

from moorings_core.base.component_helpers.csi_names import attachment_name
from moorings_core.client.resources import VOLUME_ATTACHMENTS
from moorings_core.kubernetes.kubelet.csi import node_attachments
from moorings_core.kubernetes.kubelet.csi.errors import VolumeNotReady

DRIVER = "disks.example.com"
NAME = attachment_name(DRIVER, "disk", "node-1")


async def attach(client, device):
    spec = {"attacher": DRIVER, "nodeName": "node-1", "source": {"persistentVolumeName": "volume"}}
    await client.create(VOLUME_ATTACHMENTS, {"metadata": {"name": NAME, "finalizers": ["external-attacher/disks"]}, "spec": spec})
    status = {"attached": True, "attachmentMetadata": {"device": device}}
    await client.patch(VOLUME_ATTACHMENTS, NAME, "", {"status": status}, subresource="status")


async def test_a_volume_that_is_being_detached_is_not_mounted_until_it_is_attached_again(api, monkeypatch):
    monkeypatch.setattr(node_attachments, "WAIT_SECONDS", 0)
    attachments = node_attachments.NodeAttachments(api.client, "node-1")
    await attach(api.client, "first")
    await api.client.delete(VOLUME_ATTACHMENTS, NAME)
    with pytest.raises(VolumeNotReady, match="its VolumeAttachment is being deleted"):
        await attachments.wait(DRIVER, "disk")
    await api.client.patch(VOLUME_ATTACHMENTS, NAME, "", {"metadata": {"finalizers": None}})
    await attach(api.client, "second")
    assert await attachments.wait(DRIVER, "disk") == {"device": "second"}
