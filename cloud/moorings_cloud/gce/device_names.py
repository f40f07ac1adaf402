"""The name under which Compute Engine has attached a block device, asked of the device itself. All functions block.

udev's links can be stale when one disk follows another at the same device. Source: gcp-compute-persistent-disk-csi-driver, whose
device-utils.go asks the same two programs.
"""

import re
from pathlib import Path

from moorings_core.base import programs

DEVICES = Path("/dev")
UDEV = Path("/lib/udev")
SCSI = re.compile(r"sd[a-z]+")
NVME = re.compile(r"nvme\d+n\d+")
NAME = re.compile(r"^(?:0Google\s+PersistentDisk\s+|ID_SERIAL_SHORT=)(\S+)", re.MULTILINE)
TIMEOUT = 10.0


def name_of(device: Path) -> str:
    """Return the device name of a disk, "" if it does not tell."""
    if SCSI.fullmatch(device.name):
        command = [str(UDEV / "scsi_id"), "--page=0x83", "--whitelisted", f"--device={device}"]
    elif NVME.fullmatch(device.name):
        command = [str(UDEV / "google_nvme_id"), "-d", str(device)]
    else:
        return ""
    try:
        output = programs.run(command, timeout=TIMEOUT, check=False).stdout
    except OSError:
        return ""
    match = NAME.search(output)
    return match[1] if match else ""


def find(name: str) -> Path | None:
    """Return the device that has this name."""
    return next((device for device in sorted(DEVICES.iterdir()) if name_of(device) == name), None)
