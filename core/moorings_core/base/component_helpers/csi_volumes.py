"""The fields by which PersistentVolumes and their attachments name each other and their CSI driver."""

from moorings_core.ports.objects import Object


def driver_of(volume: Object) -> str:
    """Return a PersistentVolume's CSI driver, or "" if it has another source."""
    return identity_of(volume)[0]


def identity_of(volume: Object) -> tuple[str, str]:
    """Return a PersistentVolume's CSI driver and its handle there."""
    source = volume["spec"].get("csi") or {}
    return source.get("driver", ""), source.get("volumeHandle", "")


def volume_of(attachment: Object) -> str:
    """Return the name of the PersistentVolume that a VolumeAttachment attaches, or "" for an inline volume."""
    return str(attachment["spec"]["source"].get("persistentVolumeName") or "")
